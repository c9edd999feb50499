// The longest time in which no write was acknowledged.
import type { Span } from '#schema/nanoseconds.ts'
import { measuredTiming, type Timing } from '../timing.ts'
import type { Writes } from '../incidents/context.ts'
import { firstAbove, firstAtOrAbove } from '../sorted.ts'

export interface Gap {
  /**
   * `ms` is the time without acks. `lowMs` is the longest time for which a write was actually waiting. `highMs` is
   * Infinity if the last gap is still open, because that gap could become the longest.
   */
  readonly timing: Timing
  readonly fromMs: number
  readonly toMs: number
  /** For each gap in the span, the time that a write was waiting: from the gap's first scheduled write to its end. */
  readonly waits: readonly Span[]
  /** The gap was still in progress when the load ended. */
  readonly open: boolean
}

/**
 * The first gap starts at the last ack at or before `fromMs`, or at `fromMs` if there is none. The last gap ends at
 * `toMs` or, at the end of the load, at the next ack. If that ack never came and a write was waiting, the gap is open.
 * @returns null if no write was intended in the span
 */
export function longestGap(writes: Writes, fromMs: number, toMs: number, isEndOfLoad: boolean): Gap | null {
  const { ackMs, intendedMs } = writes
  if ((intendedMs[firstAtOrAbove(intendedMs, fromMs)] ?? Number.POSITIVE_INFINITY) > toMs) return null
  const begin = firstAbove(ackMs, fromMs)
  const end = firstAbove(ackMs, toMs)
  const after = isEndOfLoad ? ackMs[end] : undefined
  const points = [ackMs[begin - 1] ?? fromMs, ...ackMs.slice(begin, end), Math.max(after ?? toMs, toMs)]
  let longest: Omit<Gap, 'timing' | 'waits'> = { fromMs, toMs: fromMs, open: false }
  const waits: Span[] = []
  let isOpen = false
  for (let index = 1; index < points.length; index += 1) {
    const [left = 0, right = 0] = [points[index - 1], points[index]]
    const firstWrite = intendedMs[firstAbove(intendedMs, left)]
    const isWaiting = firstWrite !== undefined && firstWrite < right
    if (isWaiting) waits.push({ fromMs: firstWrite, toMs: right })
    isOpen = isWaiting && index === points.length - 1 && isEndOfLoad && after === undefined
    if (right - left > longest.toMs - longest.fromMs) longest = { fromMs: left, toMs: right, open: isOpen }
  }
  const ms = longest.toMs - longest.fromMs
  const lowMs = waits.reduce((max, wait) => Math.max(max, wait.toMs - wait.fromMs), 0)
  return { ...longest, waits, timing: measuredTiming(ms, Math.min(lowMs, ms), isOpen ? Number.POSITIVE_INFINITY : ms) }
}
