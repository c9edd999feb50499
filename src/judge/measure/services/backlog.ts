// Recognizes an app that has reconnected after a failover, but cannot work off its queued requests.
import { type FaultRecord, hasTarget } from '#schema/journal/journal.ts'
import { isWithin, sinceMs, type Span } from '#schema/nanoseconds.ts'
import { appRecoveryLimitMs } from '#schema/runbook/runbook.ts'
import { loadClients } from '#schema/record/traffic.ts'
import { heldIn } from '#schema/record/connections.ts'
import { policy } from '../../policy.ts'
import { toClientOperation } from '../history/operations.ts'
import { percentile } from '../incidents/windows.ts'
import type { DrillRecord } from '../record.ts'
import { connectionsOf } from './pools.ts'
import { type Edge, edgesOf, intervalMs, readingsOf } from './dependencies.ts'

/** Whether every service that used the store before the fault still got many replies from it in the span. */
function keepsUsingStore({ originNs, load, evidence }: DrillRecord, fault: FaultRecord, span: Span): boolean {
  const before = { fromMs: sinceMs(originNs, load!.fromNs) + intervalMs, toMs: sinceMs(originNs, fault.firstNs) }
  const rateOf = (edge: Edge, period: Span): number =>
    percentile(
      readingsOf([edge], 'replies', period).map(({ count }) => count),
      0.5,
    ) ?? 0
  const used = edgesOf(evidence).filter(
    (edge) => hasTarget(fault, edge.callee) && edge.caller !== loadClients && rateOf(edge, before) > 0,
  )
  return (
    used.length > 0 && used.every((edge) => rateOf(edge, span) >= rateOf(edge, before) * policy.backlogTrafficRatio)
  )
}

/** Whether requests were too slow just before the limit, although the apps were working on new connections. */
export function hasBacklog(record: DrillRecord, fault: FaultRecord): boolean {
  const { originNs, runbook, operations } = record
  const limitMs = appRecoveryLimitMs(runbook.objectives)
  const toMs = sinceMs(originNs, fault.availableNs!) + limitMs
  const span = { fromMs: toMs - limitMs / 2, toMs }
  const latenciesMs = operations
    .map((line) => toClientOperation(line, originNs))
    .filter(({ shed, intendedMs }) => !shed && isWithin(intendedMs, span))
    .map(({ intendedMs, doneMs }) => doneMs - intendedMs)
  const isQueued =
    (percentile(latenciesMs, policy.backlogLatencyQuantile) ?? 0) > runbook['steady-state-hypothesis'].p99
  const isWritable = heldIn(connectionsOf(record, fault), 'active').length === 0
  return isQueued && isWritable && keepsUsingStore(record, fault, span)
}
