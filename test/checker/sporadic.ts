// Selects the operations by which an area's availability is judged, and marks the sporadic errors among them.
import { healOf } from './causes.ts'
import { windowOperations, type Span } from './collected.ts'
import { nanoseconds, specOf, type Op, type RecordFile } from './files.ts'
import { isFailedOrSlow, outcomeTime, type Thresholds } from './restored.ts'
import { withStuckPeriods, type Setting } from './stuck.ts'

function isInBlindPeriod(read: Op, operations: readonly Op[], causes: Setting['causes']): boolean {
  const reads = operations.filter((op) => op.area === read.area && !op.isWrite && !op.request && op.outcome === 'ok')
  const at = reads.indexOf(read)
  const from = reads.findLastIndex((op, index) => index < at && !op.isStale) + 1
  const to = reads.findIndex((op, index) => index > at && !op.isStale)
  const period = reads.slice(from, to < 0 ? undefined : to)
  if (at < 0 || period.length < 10) return false
  return period.some(({ key, intended }) => {
    const before = causes.findLast(({ t0 }) => t0 <= intended)?.t0 ?? intended
    return reads.slice(0, from).some((earlier) => !earlier.isStale && earlier.key === key && earlier.intended < before)
  })
}

function withUnavailableRows({ causes }: Setting, operations: readonly Op[]): readonly Op[] {
  return operations.map((op) => {
    if (!op.isStale) return op
    return { ...op, outcome: isInBlindPeriod(op, operations, causes) ? 'failed' : 'ok' }
  })
}

function waitedOut(record: RecordFile): readonly Span[] {
  const origin = BigInt(record.originNs)
  return record.faults
    .filter((fault) => fault.kind === 'database-failover' || specOf(record, fault)?.['wait-out'] === true)
    .map((fault) => ({ from: nanoseconds(fault.firstNs, origin), to: healOf(fault, origin) }))
}

/** Conditions 2 and 3 under "Sporadic errors". */
function isScattered(bad: Op, segment: readonly Op[], thresholds: Thresholds, mustBeAlone: boolean): boolean {
  const isGood = (op: Op): boolean => !isFailedOrSlow(op, thresholds)
  const chance = bad.outcome === 'ok' ? 0.01 : 1 - thresholds.successRate
  const near = segment.filter(({ intended }) => Math.abs(intended - bad.intended) <= 3e9)
  const allowed = mustBeAlone ? 1 : Math.max(1, Math.round(near.length * Math.min(10 * chance, chance + 0.1)))
  if (near.filter((op) => !isGood(op)).length > allowed) return false
  const peers = near.filter(({ isWrite }) => isWrite === bad.isWrite)
  const place = peers.indexOf(bad)
  const before = peers.findLastIndex((op, index) => index < place && isGood(op))
  const after = peers.findIndex((op, index) => index > place && isGood(op))
  const apart = (peers[after]?.intended ?? Infinity) - (peers[before]?.intended ?? -Infinity)
  return apart <= 1e9 && chance ** (after - before - 1) >= 0.000_002
}

/** Returns one area's window operations and sporadic operations, in scheduled order. */
export function judgedOperations(setting: Setting, all: readonly Op[]): readonly Op[] {
  const { files, causes, thresholds } = setting
  const operations = withStuckPeriods(setting, windowOperations(withUnavailableRows(setting, all)))
  const causeOf = (op: Op) => causes.findLast(({ t0 }) => t0 <= outcomeTime(op, thresholds))
  const segments = Map.groupBy(operations, (op) => causeOf(op))
  const waits = waitedOut(files.record)
  return operations.map((op) => {
    if (!isFailedOrSlow(op, thresholds)) return op
    const cause = causeOf(op)
    if (cause !== undefined && op.intended < cause.lastFault + 3e9) return op
    const mustBeAlone =
      op.senders !== undefined || waits.some(({ from, to }) => from <= op.intended && op.intended < to)
    return isScattered(op, segments.get(cause) ?? [], thresholds, mustBeAlone) ? { ...op, isSporadic: true } : op
  })
}
