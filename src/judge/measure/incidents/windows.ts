// Finds the periods in which a client area met the steady-state hypothesis, using a sliding window over its operations.
import type { Span } from '#schema/nanoseconds.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { policy } from '../../policy.ts'
import { measuredTiming, type Timing } from '../timing.ts'
import { isBadOperation, outcomeTimeMs, type ClientOperation } from '../history/operations.ts'
import { firstAbove, firstAtOrAbove } from '../sorted.ts'

export interface Thresholds {
  /** Fraction of operations that must succeed, 0..1. */
  readonly successRate: number
  /** Limit on the p99 latency (nearest rank) of successful operations, measured from their scheduled time. */
  readonly p99Ms: number
}

export type StatedHypothesis = Pick<Runbook, 'steady-state-hypothesis'>

export function thresholdsOf({ 'steady-state-hypothesis': hypothesis }: StatedHypothesis): Thresholds {
  return { successRate: hypothesis['success-rate'], p99Ms: hypothesis.p99 }
}

/** Nearest-rank percentile of unsorted values; null if there are none. */
export function percentile(values: readonly number[], quantile: number): number | null {
  const sorted = values.toSorted((left, right) => left - right)
  return sorted[Math.max(0, Math.ceil(quantile * sorted.length) - 1)] ?? null
}

/** Returns false for an empty list, because no traffic is no evidence of service. */
export function meetsThresholds(operations: readonly ClientOperation[], thresholds: Thresholds): boolean {
  return new AvailabilitySeries(operations, thresholds).meetsBetween(0, operations.length)
}

/** A period that meets the thresholds. Service recovered between `fromMs` and `byMs`. */
export interface HealthyPeriod {
  readonly fromMs: number
  readonly byMs: number
  /** Service was healthy from the start of the incident. */
  readonly undisturbed: boolean
  /** End of the first failing window after this period; null if service stayed healthy. */
  readonly brokenByMs: number | null
}

export interface WindowAnalysis {
  /** The healthy periods, in chronological order. */
  readonly stretches: readonly HealthyPeriod[]
  /** The observation period was too short for a complete window. */
  readonly isShort: boolean
}

/** Consecutive windows that miss the thresholds. The span covers the scheduled times of their bad operations. */
export interface BadPeriod extends Span {
  /** True if no good window precedes the period. */
  readonly isFromStart: boolean
  /** True if a good window follows the period. */
  readonly hasEnded: boolean
}

interface Window {
  readonly startMs: number
  readonly first: number
  readonly end: number
  /** End time of the window. */
  readonly untilMs: number
}

export class AvailabilitySeries {
  readonly operations: readonly ClientOperation[]
  readonly thresholds: Thresholds
  readonly #intended: Float64Array
  /** Exclusive prefix sums. */
  readonly #ok: Uint32Array
  readonly #slow: Uint32Array
  #bad: readonly ClientOperation[] | undefined

  /** @param operations the operations of one client area, in any order */
  constructor(operations: readonly ClientOperation[], thresholds: Thresholds) {
    this.operations = operations.toSorted((left, right) => left.intendedMs - right.intendedMs)
    this.thresholds = thresholds
    this.#intended = Float64Array.from(this.operations, ({ intendedMs }) => intendedMs)
    this.#ok = new Uint32Array(this.operations.length + 1)
    this.#slow = new Uint32Array(this.operations.length + 1)
    for (const [index, operation] of this.operations.entries()) {
      const isOk = operation.outcome === 'ok'
      this.#ok[index + 1] = this.#ok[index]! + Number(isOk)
      this.#slow[index + 1] = this.#slow[index]! + Number(isOk && this.isBad(index))
    }
  }

  /** Whether an operation failed, had an unknown outcome, or was slower than the limit. */
  isBad(index: number): boolean {
    const operation = this.operations[index]
    return operation !== undefined && isBadOperation(operation, this.thresholds.p99Ms)
  }

  bad(): readonly ClientOperation[] {
    this.#bad ??= this.operations.filter((_, index) => this.isBad(index))
    return this.#bad
  }

  /** Whether the operations with indices in [first, end) meet the thresholds. */
  meetsBetween(first: number, end: number): boolean {
    const all = end - first
    const ok = (this.#ok[end] ?? 0) - (this.#ok[first] ?? 0)
    const fast = ok - ((this.#slow[end] ?? 0) - (this.#slow[first] ?? 0))
    return ok > 0 && ok / all >= this.thresholds.successRate && fast >= Math.ceil((1 - policy.slowRatio) * ok)
  }

  /**
   * Returns the scheduled time of the first operation still pending at `ms`, or `ms` if there is none. Analysis must stop
   * there: dropping only the pending operations would leave the fast ones and make the service look healthy.
   */
  decidedUntil(fromMs: number, ms: number): number {
    const { p99Ms } = this.thresholds
    const from = this.indexAt(Math.max(fromMs, ms - p99Ms))
    const undecided = this.operations
      .slice(from, this.indexAt(ms))
      .find((operation) => outcomeTimeMs(operation, p99Ms) >= ms)
    return undecided?.intendedMs ?? ms
  }

  /** The operations that were scheduled in the span. */
  within({ fromMs, toMs }: Span): readonly ClientOperation[] {
    return this.operations.slice(this.indexAt(fromMs), this.indexAt(toMs))
  }

  /** Index of the first operation scheduled at or after `ms`, or strictly after it if `after` is true. */
  indexAt(ms: number, after = false): number {
    return after ? firstAbove(this.#intended, ms) : firstAtOrAbove(this.#intended, ms)
  }

  /** Yields a window starting at t0 and one starting just after each operation, in chronological order. */
  *windows(t0Ms: number, horizonMs: number): Generator<Window, void, undefined> {
    const from = this.indexAt(t0Ms)
    const until = this.indexAt(horizonMs)
    let end = from
    for (let index = from - 1; index < until; index += 1) {
      const startMs = index < from ? t0Ms : (this.#intended[index] ?? t0Ms)
      const first = index + 1
      // If several operations have the same time, start one window after the last of them.
      if (index >= from && this.#intended[first] === startMs) continue
      end = Math.max(end, first)
      while (end < until && this.#intended[end]! < startMs + policy.windowMs) end += 1
      if (end - first >= policy.minWindowOperations) {
        if (startMs + policy.windowMs <= horizonMs) yield { startMs, first, end, untilMs: startMs + policy.windowMs }
      } else if (first + policy.minWindowOperations <= until) {
        const long = this.#withTies(first + policy.minWindowOperations)
        yield { startMs, first, end: long, untilMs: this.#intended[long - 1] ?? startMs }
      }
    }
  }

  /** Extends a window to include operations scheduled at the same time as its last one. */
  #withTies(end: number): number {
    let last = end
    while (last < this.#intended.length && this.#intended[last] === this.#intended[end - 1]) last += 1
    return last
  }

  /**
   * Whether the span from one bad operation to another is an outage. Slow operations within one window, or a single
   * failed one, are noise.
   */
  isOutage(fromMs: number, toMs: number): boolean {
    const inside = this.operations.slice(this.indexAt(fromMs), this.indexAt(toMs, true))
    const failed = inside.filter(({ outcome }) => outcome !== 'ok').length
    return failed >= policy.minFailures || toMs - fromMs >= policy.windowMs
  }

  /** Scheduled time of the last failed or slow operation in [fromMs, untilMs); null if there is none. */
  lastBadMs(fromMs: number, untilMs: number): number | null {
    for (let index = this.indexAt(untilMs) - 1; index >= 0; index -= 1) {
      const at = this.#intended[index]!
      if (at < fromMs) return null
      if (this.isBad(index)) return at
    }
    return null
  }

  /** Finds the healthy periods between `t0Ms` and `horizonMs`. */
  analyze(t0Ms: number, horizonMs: number): WindowAnalysis {
    const stretches: HealthyPeriod[] = []
    let good: Window | null = null
    let isShort = true
    for (const window of this.windows(t0Ms, horizonMs)) {
      isShort = false
      if (this.meetsBetween(window.first, window.end)) good ??= window
      else if (good !== null) {
        stretches.push(this.#stretchFrom(good, t0Ms, window.untilMs))
        good = null
      }
    }
    if (good !== null) stretches.push(this.#stretchFrom(good, t0Ms, null))
    return { stretches, isShort }
  }

  /** @param warmUntilMs bad windows that start before this time are ignored, until there has been a good one */
  badPeriods(t0Ms: number, horizonMs: number, warmUntilMs = -Infinity): readonly BadPeriod[] {
    const periods: BadPeriod[] = []
    let isFromStart = true
    let current: BadPeriod | undefined
    for (const { first, end, startMs } of this.windows(t0Ms, horizonMs)) {
      if (this.meetsBetween(first, end)) {
        if (current !== undefined) periods.push({ ...current, hasEnded: true })
        current = undefined
        isFromStart = false
        continue
      }
      if (isFromStart && startMs < warmUntilMs) continue
      let [from, to] = [first, end - 1]
      while (from < to && !this.isBad(from)) from += 1
      while (to > from && !this.isBad(to)) to -= 1
      const toMs = Math.max(current?.toMs ?? -Infinity, this.#intended[to]!)
      current = { fromMs: current?.fromMs ?? this.#intended[from]!, toMs, isFromStart, hasEnded: false }
    }
    return current === undefined ? periods : [...periods, current]
  }

  /** Counts the bad operations with indices in [first, end). */
  countBad(first: number, end: number): number {
    const goodBefore = (index: number): number => (this.#ok[index] ?? 0) - (this.#slow[index] ?? 0)
    return end - first - (goodBefore(end) - goodBefore(first))
  }

  /** Skips bad operations at the start of the window. */
  #stretchFrom(good: Window, t0Ms: number, brokenByMs: number | null): HealthyPeriod {
    let first = good.first
    while (this.isBad(first) && first + 1 < good.end) first += 1
    const fromMs = Math.max(good.startMs, first > good.first ? (this.#intended[first - 1] ?? 0) : good.startMs)
    const undisturbed = good.startMs === t0Ms && first === good.first
    const firstGood = this.operations[first]
    return { fromMs, byMs: firstGood?.startedMs ?? firstGood?.intendedMs ?? fromMs, undisturbed, brokenByMs }
  }
}

/** Recovery time from t0, bounded by the last bad operation and the start of the next good one. */
export function restoredTiming({ fromMs, byMs, undisturbed }: HealthyPeriod, t0Ms: number): Timing {
  const [lowMs, highMs] = [fromMs - t0Ms, byMs - t0Ms]
  return undisturbed ? measuredTiming(0, 0, highMs) : measuredTiming((lowMs + highMs) / 2, lowMs, highMs)
}
