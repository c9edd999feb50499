// Finds what the clients of a store did with their connections after it had returned.
import type { ClientOperation } from '#judge/measure/history/operations.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { edgesOf, intervalMs, totalOf } from '#judge/measure/services/dependencies.ts'
import { connectionsOf, poolLimitMs } from '#judge/measure/services/pools.ts'
import type { AffectedService } from '#judge/measure/services/services.ts'
import { policy } from '#judge/policy.ts'
import type { FaultRecord } from '#schema/journal/journal.ts'
import { sinceMs, type Span } from '#schema/nanoseconds.ts'
import { type ConnectionCount, type HeldConnections, heldIn } from '#schema/record/connections.ts'

/** An idle connection has not harmed any request yet. */
const harmfulIn = (count: ConnectionCount | undefined) => heldIn(count, 'hung', 'connecting', 'active')

/**
 * The broken connections that the apps used or waited for. An app that recovered late has closed them by the end, so
 * the counts from the end of its limit are used instead.
 */
export function brokenConnections(
  record: DrillRecord,
  fault: FaultRecord,
  { isLate }: { readonly isLate: boolean },
): readonly HeldConnections[] {
  const held = harmfulIn(connectionsOf(record, fault))
  if (held.length > 0 || !isLate || fault.availableNs === null) return held
  const dueMs = sinceMs(record.originNs, fault.availableNs) + poolLimitMs(record.runbook)
  const counts = record.evidence.connections?.filter((count) => count.fault === fault.id) ?? []
  const lastInTime = counts.findLast(({ atMs }) => atMs < dueMs)
  return harmfulIn(
    counts.findLast((count) => (count === lastInTime || count.atMs >= dueMs) && harmfulIn(count).length > 0),
  )
}

/** Whether a service stopped using a store, held no broken connection to it, and did not reconnect within its limit. */
export function madeNoAttempt(
  record: DrillRecord,
  fault: FaultRecord,
  { name, state, stopped }: AffectedService,
  store: string,
): boolean {
  if (state !== 'failed' || fault.availableNs === null) return false
  if (!stopped.some(({ dependency }) => dependency.includes(store))) return false
  if (brokenConnections(record, fault, { isLate: true }).some(({ service }) => service === name)) return false
  const backMs = sinceMs(record.originNs, fault.availableNs)
  // A client may connect before firedrill has verified the return.
  const span = { fromMs: backMs - intervalMs, toMs: backMs + poolLimitMs(record.runbook) }
  const edges = edgesOf(record.evidence).filter(({ caller, callee }) => caller === name && callee === store)
  const later = { ...span, fromMs: backMs + intervalMs }
  return totalOf(edges, 'connections', span) + totalOf(edges, 'replies', later) === 0
}

/** Whether more requests of this period were slow or timed out than in a healthy app, instead of failing at once. */
export function hasWaitedIn({ runbook }: DrillRecord, operations: readonly ClientOperation[], period: Span): boolean {
  const patienceMs = Math.min(runbook['steady-state-hypothesis'].p99, runbook.load.timeout)
  const sent = operations.filter(
    ({ intendedMs, doneMs, shed }) => !shed && doneMs > period.fromMs && intendedMs < period.toMs,
  )
  const waiting = sent.filter(({ intendedMs, doneMs }) => doneMs - intendedMs >= patienceMs)
  return waiting.length > policy.slowRatio * sent.length
}
