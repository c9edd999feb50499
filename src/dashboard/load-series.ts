// Aggregates a drill's operations for the plots, in bounded memory. Times are in ms on the world's monotonic clock.
import type { Series } from './model/state.ts'

export const maxPoints = 600
const secondMs = 1000
/**
 * Latencies are counted in histogram buckets ("classes"), each this many times wider than the last. Unlike percentiles,
 * such counts can be merged.
 */
const classRatio = 1.05

class Bucket {
  ok = 0
  failed = 0
  readonly #byClass = new Map<number, number>()

  addSuccesses(latencyClass: number, count: number): void {
    this.ok += count
    this.#byClass.set(latencyClass, (this.#byClass.get(latencyClass) ?? 0) + count)
  }

  merge(other: Bucket): void {
    this.failed += other.failed
    for (const [latencyClass, count] of other.#byClass) this.addSuccesses(latencyClass, count)
  }

  percentileMs(quantile: number): number | null {
    let below = 0
    for (const latencyClass of Int16Array.from(this.#byClass.keys()).sort()) {
      below += this.#byClass.get(latencyClass)!
      if (below >= quantile * this.ok) return Number((classRatio ** latencyClass).toPrecision(2))
    }
    return null
  }
}

export class LoadSeries {
  /** The buckets, by the number of steps since time 0. */
  #buckets = new Map<number, Bucket>()
  #stepMs = secondMs
  #firstMs = Infinity
  #lastMs = -Infinity
  #cached: { readonly endMs: number; readonly series: Series } | null = null

  /** @param latencyMs null if the operation did not succeed */
  add(doneMs: number, latencyMs: number | null): void {
    this.#firstMs = Math.min(this.#firstMs, doneMs)
    this.extendTo(doneMs)
    const bucket = this.#bucket(Math.floor(doneMs / this.#stepMs))
    if (latencyMs === null) bucket.failed += 1
    else bucket.addSuccesses(Math.round(Math.log(Math.max(0.1, latencyMs)) / Math.log(classRatio)), 1)
    if (this.#cached !== null && doneMs < this.#cached.endMs) this.#cached = null
  }

  /** Extends the series to `atMs`, so that it advances even while no request completes. */
  extendTo(atMs: number): void {
    this.#lastMs = Math.max(this.#lastMs, atMs)
    while (this.#lastMs - this.#firstMs > (maxPoints - 2) * this.#stepMs) {
      const finer = this.#buckets
      this.#buckets = new Map()
      this.#stepMs *= 2
      for (const [index, bucket] of finer) this.#bucket(Math.floor(index / 2)).merge(bucket)
    }
  }

  /** The current series, which changes once a second. */
  view(): Series {
    const endMs = Math.floor(this.#lastMs / secondMs) * secondMs
    if (this.#cached?.endMs !== endMs) this.#cached = { endMs, series: this.#pointsUntil(endMs) }
    return this.#cached.series
  }

  #pointsUntil(endMs: number): Series {
    const stepMs = this.#stepMs
    if (this.#buckets.size === 0)
      return { loadStartMs: 0, startMs: 0, stepMs, ok: [], failed: [], p50Ms: [], p99Ms: [] }
    const first = Math.ceil(this.#firstMs / stepMs)
    const buckets = Array.from({ length: Math.ceil(endMs / stepMs) - first }, (_, index) => this.#bucket(first + index))
    const rateOf = (count: number, index: number): number => {
      const elapsedMs = Math.min(stepMs, this.#lastMs - (first + index) * stepMs)
      return Number(((count * secondMs) / elapsedMs).toPrecision(3))
    }
    return {
      loadStartMs: this.#firstMs,
      startMs: first * stepMs,
      stepMs,
      ok: buckets.map(({ ok }, index) => rateOf(ok, index)),
      failed: buckets.map(({ failed }, index) => rateOf(failed, index)),
      p50Ms: buckets.map((bucket) => bucket.percentileMs(0.5)),
      p99Ms: buckets.map((bucket) => bucket.percentileMs(0.99)),
    }
  }

  #bucket(index: number): Bucket {
    if (!this.#buckets.has(index)) this.#buckets.set(index, new Bucket())
    return this.#buckets.get(index)!
  }
}
