// One timer for the periodic work of a process. Waking an idle process costs more CPU than the work does, so all of it runs on the same
// beat. Beats fall on multiples of the period on the monotonic clock, which lets the WAN and the receivers batch packets too.
import { heartbeatIntervalMs as beatMs } from '../reference/heartbeat.ts'
import { monotonicMs } from '#util/clock.ts'

export interface Beat {
  /** How late the timer fired, ms. */
  readonly lateMs: number
  /** Whether work with this period, a multiple of 100 ms, is due. Work that was missed during a stall is due once. */
  readonly isDue: (periodMs: number) => boolean
}

const listeners = new Set<(beat: Beat) => void>()
let timer: NodeJS.Timeout | undefined

function schedule(previousMs: number): void {
  const dueMs = (Math.floor(previousMs / beatMs) + 1) * beatMs
  const fire = (): void => {
    // Node's timers can fire up to 1 ms early.
    const now = Math.max(dueMs, monotonicMs())
    schedule(now)
    const isDue = (periodMs: number): boolean => Math.floor(now / periodMs) > Math.floor(previousMs / periodMs)
    for (const listener of listeners) listener({ lateMs: now - dueMs, isDue })
  }
  timer = setTimeout(fire, Math.max(1, Math.ceil(dueMs - monotonicMs())))
}

/** Calls `listener` every 100 ms. @returns a function that stops the calls */
export function onBeat(listener: (beat: Beat) => void): () => void {
  if (listeners.size === 0) schedule(monotonicMs())
  listeners.add(listener)
  return () => {
    listeners.delete(listener)
    if (listeners.size === 0) clearTimeout(timer)
  }
}
