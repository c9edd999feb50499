// Computes one client area's recovery time by evaluating every window independently.
import { isAck, sentOf, type Op, type RecordFile } from './files.ts'
import type { Span } from './collected.ts'

const windowNs = 3e9
const minWindowOperations = 5
/** After this long of continuous good service, recovery is final. */
export const settledNs = 30e9

export interface Thresholds {
  readonly successRate: number
  readonly p99: number
}

export function thresholdsOf({ runbook }: RecordFile): Thresholds {
  const hypothesis = runbook['steady-state-hypothesis']
  return { successRate: hypothesis['success-rate'], p99: hypothesis.p99 * 1e6 }
}

interface Window {
  readonly begin: number
  readonly first: number
  /** Scheduled time of the last operation. */
  readonly last: number
  readonly end: number
  readonly isGood: boolean
}

/** `at` is the estimate and [from, to] its bounds, in ns since t0. `horizon` is the end of the observation period. */
export type RecoveryResult =
  | {
      readonly kind: 'time'
      readonly at: number
      readonly from: number
      readonly to: number
      readonly horizon: number
    }
  | { readonly kind: 'out'; readonly atLeast: number }
  | { readonly kind: 'few' }

/** The largest error of the estimate. Without an upper bound, only the lower one counts. */
export function resolutionOf({ at, from, to }: Readonly<Record<'at' | 'from' | 'to', number>>): number {
  return Math.max(at - from, to === Infinity ? 0 : to - at)
}

/** Inputs for one area and one incident. Operations are sorted by scheduled time. */
export interface RecoveryQuery {
  readonly operations: readonly Op[]
  /** All operations of the area, including probes, late ones and those before t0. */
  readonly writes: readonly Op[]
  readonly t0: number
  readonly horizons: readonly number[]
  /** Start times of faults and operator commands. */
  readonly begins?: readonly number[]
  readonly thresholds: Thresholds
  /** The ack of the incident's first write; Infinity if there is none. */
  readonly firstWrite: number
  /** The area's own new acks. */
  readonly newAcks: readonly Op[]
}

export function isFailedOrSlow(op: Op, { p99 }: Thresholds): boolean {
  return op.outcome !== 'ok' || op.done - op.intended > p99
}

/** Whether these failed or slow operations are more than noise. */
export function isOutage(bad: readonly Op[]): boolean {
  const failed = bad.filter(({ outcome }) => outcome !== 'ok').length
  return failed > 1 || (bad.at(-1)?.intended ?? 0) - (bad[0]?.intended ?? 0) >= windowNs
}

/**
 * Evaluates the window that starts at index `first` against the success rate and the p99 limit (nearest rank).
 */
function windowAt(operations: readonly Op[], first: number, begin: number, thresholds: Thresholds): Window {
  let [all, ok, inTime, last] = [0, 0, 0, begin]
  for (let index = first; index < operations.length; index += 1) {
    const op = operations[index] as Op
    const isNear = op.intended - begin < windowNs
    if (!isNear && all >= minWindowOperations && op.intended > last) break
    all += 1
    last = op.intended
    if (op.outcome === 'ok') ok += 1
    if (!isFailedOrSlow(op, thresholds)) inTime += 1
  }
  const end = all < minWindowOperations ? Infinity : Math.max(begin + windowNs, last)
  return {
    begin,
    first,
    last,
    end,
    isGood: ok > 0 && ok >= thresholds.successRate * all && inTime >= Math.ceil(0.99 * ok),
  }
}

/** All windows from t0 on, in order; `operations` are those intended at t0 or later. */
export function windowsOf(operations: readonly Op[], t0: number, thresholds: Thresholds): readonly Window[] {
  const windows = [windowAt(operations, 0, t0, thresholds)]
  for (const [index, op] of operations.entries()) {
    if (operations[index + 1]?.intended === op.intended) continue
    windows.push(windowAt(operations, index + 1, op.intended, thresholds))
  }
  return windows
}

/** Time at which the operation completed or exceeded the latency limit, whichever came first. */
export function outcomeTime({ intended, done }: Op, { p99 }: Thresholds): number {
  return Math.min(done, intended + p99)
}

/** A run of good windows. Service recovered between `from` and `to` (ns since t0). */
interface Stretch extends Span {
  readonly at: number
  /** End of the first failing window after the run; Infinity if there is none. */
  readonly broken: number
}

type StretchQuery = Pick<RecoveryQuery, 'operations' | 't0' | 'begins' | 'thresholds'>

/** If another incident starts at `horizon`, returns the first operation still pending then. */
function firstOpen({ operations, begins = [], thresholds }: StretchQuery, horizon: number): Op | undefined {
  if (!begins.includes(horizon)) return undefined
  return operations.find((op) => op.intended < horizon && outcomeTime(op, thresholds) >= horizon)
}

/** Returns the healthy periods before `horizon`, in chronological order. */
export function stretchesBy(all: readonly Window[], query: StretchQuery, horizon: number): readonly Stretch[] {
  // Ignore everything from the first operation that was still pending when the next incident started.
  const open = firstOpen(query, horizon)
  const windows = all.filter(
    ({ last, end }) => end <= (open?.intended ?? horizon) && last < (open?.intended ?? Infinity),
  )
  return windows.flatMap((window, index) => {
    if (!window.isGood || windows[index - 1]?.isGood === true) return []
    return stretchFrom(window, windows.slice(index).find(({ isGood }) => !isGood)?.end ?? Infinity, query)
  })
}

function stretchFrom(begin: Window, broken: number, { operations, t0, thresholds }: StretchQuery): Stretch {
  let next = begin.first
  while (next < operations.length && isFailedOrSlow(operations[next] as Op, thresholds)) next += 1
  const firstGood = operations[next]
  const to = (firstGood?.started ?? firstGood?.intended ?? Infinity) - t0
  if (next === 0) return { from: 0, to, at: 0, broken }
  const from = (operations[next - 1]?.intended ?? t0) - t0
  return { from, to, at: (from + to) / 2, broken }
}

/**
 * Bounds an area's write recovery: `at` is its first new ack, and `after` is its last unsuccessful attempt
 * before that. Returns zeros if no such ack is required, and null if one is required but missing by `horizon`.
 */
function ownAck(
  { writes, t0, newAcks, firstWrite }: RecoveryQuery,
  horizon: number,
  isLast: boolean,
): { at: number; after: number } | null {
  const known = newAcks.filter(({ done }) => isLast || done <= horizon)
  const own = known.filter((ack) => ack.sent !== null && ack.sent > t0)
  const first = own.reduce<Op | null>(
    (earliest, ack) => (earliest === null || ack.done < earliest.done ? ack : earliest),
    null,
  )
  if (first !== null) return { at: first.done - t0, after: firstWriteLowerBound(writes, newAcks, t0, first) - t0 }
  const tried = writes.some((op) => op.isWrite && !op.shed && sentOf(op) > firstWrite && op.intended <= horizon)
  return tried ? null : { at: 0, after: 0 }
}

/** Send time of the last write before `first` that had no new ack; t0 if there is none. */
export function firstWriteLowerBound(operations: readonly Op[], newAcks: readonly Op[], t0: number, first: Op): number {
  const isNew = new Set(newAcks)
  return operations
    .filter((op) => op.isWrite && !op.shed && sentOf(op) < sentOf(first) && !isNew.has(op))
    .reduce((latest, op) => Math.max(latest, sentOf(op)), t0)
}

/** True if no write was sent during the healthy period, or if at least one was acked by `horizon`. */
function hasWrites(stretch: Stretch, { writes, t0 }: RecoveryQuery, until: number, horizon: number): boolean {
  const sent = writes.filter((op) => op.isWrite && !op.shed && sentOf(op) > t0 + stretch.from && sentOf(op) <= until)
  return sent.length === 0 || sent.some((op) => isAck(op) && op.done <= horizon)
}

/** Reports an ongoing outage if an operation in the last 3 s was bad or writes never resumed. */
function unrecovered(
  windows: readonly Window[],
  { operations, t0, horizons, thresholds }: RecoveryQuery,
  isWriteless: boolean,
): RecoveryResult {
  const loadEnd = horizons.at(-1) ?? t0
  const lastBad = operations.findLast((op) => isFailedOrSlow(op, thresholds))
  const hasWindow = windows.some(({ end }) => end <= loadEnd)
  if (!hasWindow || lastBad === undefined) return { kind: 'few' }
  if (loadEnd - lastBad.intended > windowNs && !isWriteless) return { kind: 'few' }
  return { kind: 'out', atLeast: lastBad.intended - t0 }
}

/** Returns the time at which service had been healthy for 30 s; null if that is not before `horizon`. */
function settledAt(stretch: Stretch, query: RecoveryQuery, horizon: number): number | null {
  const { t0 } = query
  const back = t0 + stretch.to
  const limit = Math.min(horizon, stretch.broken)
  if (back + settledNs >= limit) return null
  const own = ownAck(query, back + settledNs, false)
  const recoveredAt = Math.max(back, t0 + (own?.at ?? 0))
  const end = recoveredAt + settledNs
  if (end >= limit) return null
  const writes = query.writes.filter((op) => op.isWrite && !op.shed && sentOf(op) > recoveredAt && sentOf(op) <= end)
  return writes.length === 0 || writes.some((op) => isAck(op) && op.done <= end) ? end : null
}

function refinedByProbes(
  stretch: Stretch,
  { operations, writes, t0, thresholds }: RecoveryQuery,
  horizon: number,
): Stretch {
  const original = t0 + stretch.from
  const probes = writes.filter(({ isProbe }) => isProbe).sort((left, right) => left.intended - right.intended)
  const near = probes.filter(
    (op) => op.intended > original && op.intended < original + windowNs && outcomeTime(op, thresholds) < horizon,
  )
  const last = near.findLast((op) => isFailedOrSlow(op, thresholds))?.intended ?? original
  const witness = probes.findLast(({ intended }) => intended <= last)
  if (witness === undefined || !isFailedOrSlow(witness, thresholds)) return stretch
  const next = [near, operations]
    .flatMap((list) => list.find(({ intended }) => intended > last) ?? [])
    .map(({ started, intended }) => started ?? intended)
  const [from, to] = [last - t0, (next.length === 0 ? horizon : Math.min(...next)) - t0]
  return { ...stretch, from, to, at: stretch.at === 0 && last === original ? 0 : (from + to) / 2 }
}

function restoredBy(chosen: Stretch, query: RecoveryQuery, horizon: number, isLast: boolean): RecoveryResult | null {
  const hasFirstWrite = isLast ? query.firstWrite !== Infinity : query.firstWrite <= horizon
  const ack = hasFirstWrite ? ownAck(query, horizon, isLast) : { at: 0, after: 0 }
  if (ack === null) return null
  const stretch = refinedByProbes(chosen, query, horizon)
  const later = (left: number, right: number): number => (left > right ? left : right)
  return {
    kind: 'time',
    at: later(stretch.at, ack.at),
    from: later(stretch.from, ack.after),
    to: later(stretch.to, ack.at),
    horizon,
  }
}

export function computeRecovery(query: RecoveryQuery): RecoveryResult {
  const windows = windowsOf(query.operations, query.t0, query.thresholds)
  let isWriteless = false
  for (const horizon of query.horizons) {
    const isLast = horizon === query.horizons.at(-1)
    const until = firstOpen(query, horizon)?.intended ?? horizon
    for (const stretch of stretchesBy(windows, query, horizon)) {
      const settled = settledAt(stretch, query, horizon)
      const early = settled === null ? null : restoredBy(stretch, query, settled, false)
      if (early !== null) return early
      if (stretch.broken !== Infinity) continue
      isWriteless = !hasWrites(stretch, query, until, isLast ? Infinity : horizon)
      const late = isWriteless ? null : restoredBy(stretch, query, horizon, isLast)
      if (late !== null) return late
    }
  }
  return unrecovered(windows, query, isWriteless)
}

/** Removes the outage of a later cause from the result of the windows. */
export function apartFromLaterCauses(result: RecoveryResult, query: RecoveryQuery, lastFault: number): RecoveryResult {
  if (result.kind === 'few') return result
  const { t0, operations, writes, begins = [], horizons, thresholds } = query
  const length = result.kind === 'time' ? result.at : result.atLeast
  const tried = writes.filter((op) => op.isWrite && !op.shed)
  for (const next of begins.filter((at) => at > t0)) {
    const end = firstOpen(query, next)?.intended ?? next
    if (length === 0 || t0 + length < end) return result
    const bad = [...operations, ...tried.filter(({ isProbe }) => isProbe)]
      .filter((op) => op.intended >= t0 && op.intended < end)
      .filter((op) => isFailedOrSlow(op, thresholds) && outcomeTime(op, thresholds) < next)
    const last = Math.max(t0, ...bad.map(({ intended }) => intended))
    const after = Math.max(last, lastFault)
    const good = operations.filter(({ intended }) => intended > after && intended < end)
    const isWritable = tried.length === 0 || tried.some((op) => isAck(op) && op.sent > after && op.done < next)
    const isServed = good.length > 0 && horizons.includes(next) && isWritable
    if (bad.length === 0 && isServed) return { kind: 'time', at: 0, from: 0, to: good[0]!.intended - t0, horizon: next }
    if (bad.length > 0 && !(isServed && good.length >= minWindowOperations)) continue
    const rest = result.kind === 'time' ? result : { to: Infinity, horizon: horizons.at(-1)! }
    return { ...rest, kind: 'time', at: last - t0, from: last - t0 }
  }
  return result
}

/** The first stretch with the span's start as t0. Null if there is none. */
export function firstStretch(judged: readonly Op[], span: Span, thresholds: Thresholds): Stretch | null {
  const operations = judged.filter(({ intended, isSporadic }) => !isSporadic && intended >= span.from)
  const windows = windowsOf(operations, span.from, thresholds).filter(({ end }) => end <= span.to)
  const first = windows.find(({ isGood }) => isGood)
  return first === undefined ? null : stretchFrom(first, Infinity, { operations, t0: span.from, thresholds })
}
