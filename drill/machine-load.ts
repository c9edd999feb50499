// How busy the machine is that carries the containers, and how late the harness's own loop is: figures of a busy machine are worth less.
import { monitorEventLoopDelay } from 'node:perf_hooks'
import type { Sample } from '#protocol/sample.ts'
import type { ProcessorTimes } from '#protocol/wan.ts'

/** Each tick wakes the process. A delay is underestimated by at most one tick. */
const resolutionMs = 50

export class MachineLoad {
  readonly #delays = monitorEventLoopDelay({ resolution: resolutionMs })
  #before: ProcessorTimes | null = null

  start(): void {
    this.#delays.enable()
  }

  stop(): void {
    this.#delays.disable()
  }

  /** Since the last call. @param now null: nobody could tell; the next share speaks for that time as well */
  read(now: ProcessorTimes | null): Sample['machine'] {
    const lateMs = Math.max(0, this.#delays.max / 1e6 - resolutionMs)
    this.#delays.reset()
    const busyShare = this.#busySince(now)
    this.#before = now ?? this.#before
    return { busyShare: busyShare === null ? null : round(busyShare), lateMs: round(lateMs) }
  }

  #busySince(now: ProcessorTimes | null): number | null {
    if (now === null || this.#before === null) return null
    const all = now.all - this.#before.all
    return all <= 0 ? null : 1 - (now.idle - this.#before.idle) / all
  }
}

function round(value: number): number {
  return Math.round(value * 1000) / 1000
}
