// Measures the Docker host's CPU utilization and the harness's event loop delay. Both affect how reliable results are.
import { monitorEventLoopDelay } from 'node:perf_hooks'
import type { Sample } from '#protocol/sample.ts'
import type { CpuTimes } from '#protocol/wan.ts'

/** Each tick wakes the process. A delay is underestimated by at most one tick. */
const resolutionMs = 50

export class MachineLoad {
  readonly #delays = monitorEventLoopDelay({ resolution: resolutionMs })
  #before: CpuTimes | null = null

  start(): void {
    this.#delays.enable()
  }

  stop(): void {
    this.#delays.disable()
  }

  /** Returns the load since the last call. @param now null if unavailable; the next reading then covers the gap */
  read(now: CpuTimes | null): Sample['machine'] {
    const lateMs = Math.max(0, this.#delays.max / 1e6 - resolutionMs)
    this.#delays.reset()
    const busyShare = this.#busySince(now)
    this.#before = now ?? this.#before
    return { busyShare: busyShare === null ? null : round(busyShare), lateMs: round(lateMs) }
  }

  #busySince(now: CpuTimes | null): number | null {
    if (now === null || this.#before === null) return null
    const all = now.all - this.#before.all
    return all <= 0 ? null : 1 - (now.idle - this.#before.idle) / all
  }
}

function round(value: number): number {
  return Math.round(value * 1000) / 1000
}
