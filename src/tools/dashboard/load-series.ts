// Aggregates a client area's operations into one-second buckets, using the world's monotonic clock.
import type { Operation } from '#schema/operation.ts'
import { percentile } from '#harness/measure/incidents/service.ts'
import type { LoadState } from './model/state.ts'

export const chartWindowSeconds = 90
/** The most recent seconds are hidden, because polling may not have fetched all their operations yet. */
const settleSeconds = 2
const rateSeconds = 5
/** Includes the polling interval. */
const stalledAfterNs = 1_500_000_000n

interface Second {
  ok: number
  bad: number
  latenciesMs: number[]
}

export interface SeriesView extends Omit<LoadState, 'running' | 'ackedAtMs'> {
  readonly ackedNs: bigint | null
}

function roundedPercentile(values: readonly number[], share: number): number | null {
  const value = percentile(values, share)
  return value === null ? null : Math.round(value)
}

export class LoadSeries {
  readonly #seconds = new Map<number, Second>()
  #ackedNs: bigint | null = null
  #failedWriteNs = 0n
  #sinceSecond: number | null = null
  running = false

  /** Marks the start of observation. Earlier seconds are reported as unknown instead of zero. */
  watchFrom(nowNs: bigint): void {
    this.#sinceSecond ??= Number(nowNs / 1_000_000_000n)
  }

  /** Discards all buckets after a pause in polling, so that the gap is reported as unknown. */
  forget(): void {
    this.#seconds.clear()
    this.#sinceSecond = null
  }

  add(operations: readonly Operation[]): void {
    for (const each of operations) {
      const doneNs = BigInt(each.doneNs)
      const second = Number(doneNs / 1_000_000_000n)
      const bucket = this.#seconds.get(second) ?? { ok: 0, bad: 0, latenciesMs: [] }
      this.#seconds.set(second, bucket)
      if (each.outcome === 'ok') {
        bucket.ok += 1
        bucket.latenciesMs.push(Number(doneNs - BigInt(each.intendedNs)) / 1e6)
        if (each.kind === 'write' && (this.#ackedNs === null || doneNs > this.#ackedNs)) this.#ackedNs = doneNs
      } else {
        bucket.bad += 1
        if (each.kind === 'write' && doneNs > this.#failedWriteNs) this.#failedWriteNs = doneNs
      }
    }
  }

  view(nowNs: bigint): SeriesView {
    const end = Number(nowNs / 1_000_000_000n) - settleSeconds
    for (const second of this.#seconds.keys()) if (second <= end - chartWindowSeconds) this.#seconds.delete(second)
    const since = this.#sinceSecond ?? end + 1
    const seconds = Array.from({ length: chartWindowSeconds }, (_, index) => end - chartWindowSeconds + 1 + index)
    const at = (second: number): Second | null =>
      second < since ? null : (this.#seconds.get(second) ?? { ok: 0, bad: 0, latenciesMs: [] })
    const recent = seconds.slice(-rateSeconds).flatMap((second) => at(second) ?? [])
    const ok = recent.reduce((sum, each) => sum + each.ok, 0)
    const bad = recent.reduce((sum, each) => sum + each.bad, 0)
    let successShare = ok + bad === 0 ? null : ok / (ok + bad)
    const ackedNs = this.#ackedNs ?? 0n
    if (nowNs - ackedNs > stalledAfterNs) successShare = this.#failedWriteNs > ackedNs ? 0 : null
    return {
      endSecond: end,
      ok: seconds.map((second) => at(second)?.ok ?? null),
      bad: seconds.map((second) => at(second)?.bad ?? null),
      p99Ms: seconds.map((second) => roundedPercentile(at(second)?.latenciesMs ?? [], 0.99)),
      perSecond: recent.length === 0 ? 0 : Math.round(((ok + bad) / recent.length) * 10) / 10,
      successShare,
      latencyMs: roundedPercentile(
        recent.flatMap((each) => each.latenciesMs),
        0.5,
      ),
      ackedNs: this.#ackedNs,
    }
  }
}
