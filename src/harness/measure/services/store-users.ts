// Finds the services through which the workload reaches a store (contributing/fault-injection.md#other-stores).
import { idleBeforeLoadMs } from '#schema/database-failover.ts'
import { type FaultRecord, hasTarget } from '#schema/journal.ts'
import { isWithin, sinceMs, type Span } from '#schema/nanoseconds.ts'
import { appRecoveryLimitMs } from '#schema/runbook.ts'
import { loadClients } from '#schema/traffic.ts'
import { heldIn } from '#schema/connections.ts'
import { connectionsOf } from './pools.ts'
import { toClientOperation } from '../history/operations.ts'
import { percentile } from '../incidents/service.ts'
import type { DrillRecord } from '../record.ts'
import { type Edge, edgesOf, intervalMs, readingsOf } from './dependencies.ts'

export interface StoreUser {
  readonly service: string
  /** Whether it had more than its idle traffic again after the store was back. */
  readonly hasResumed: boolean
}

/** Polls and heartbeats fall unevenly into the intervals. */
const idleVariation = 2

/**
 * The services that got more replies from the store under load than without it. Null if that was not counted.
 * @param fault a proven failover with a `store`
 */
export function findStoreUsers(record: DrillRecord, fault: FaultRecord): readonly StoreUser[] | null {
  const { originNs, load, evidence } = record
  if (load === null || !evidence.traffic?.some(({ endsMs }) => endsMs.length > 0)) return null
  const { service: store, port } = fault.store!
  const idle = { fromMs: 0, toMs: idleBeforeLoadMs }
  const before = { fromMs: sinceMs(originNs, load.fromNs), toMs: sinceMs(originNs, fault.firstNs) }
  const after = { fromMs: sinceMs(originNs, fault.availableNs!), toMs: sinceMs(originNs, load.toNs) }
  const edges = edgesOf(evidence.traffic).filter(
    (edge) => edge.callee === store && edge.port === port && edge.protocol === 'tcp' && edge.caller !== loadClients,
  )
  return edges.flatMap((edge) => {
    const countsIn = ({ fromMs, toMs }: Span): readonly number[] =>
      readingsOf([edge], 'replies', { fromMs: fromMs + intervalMs, toMs }).map(({ count }) => count)
    const idleLimit = idleVariation * (percentile(countsIn(idle), 1) ?? Infinity)
    if ((percentile(countsIn(before), 0.5) ?? 0) <= idleLimit) return []
    return { service: edge.caller, hasResumed: countsIn(after).some((count) => count > idleLimit) }
  })
}

/** Whether every service that used the store before the fault got at least half as many replies per second in the span. */
function keepsUsingStore({ originNs, load, evidence }: DrillRecord, fault: FaultRecord, span: Span): boolean {
  const before = { fromMs: sinceMs(originNs, load!.fromNs) + intervalMs, toMs: sinceMs(originNs, fault.firstNs) }
  const rateOf = (edge: Edge, period: Span): number =>
    percentile(
      readingsOf([edge], 'replies', period).map(({ count }) => count),
      0.5,
    ) ?? 0
  const used = edgesOf(evidence.traffic ?? []).filter(
    (edge) => hasTarget(fault, edge.callee) && edge.caller !== loadClients && rateOf(edge, before) > 0,
  )
  return used.length > 0 && used.every((edge) => rateOf(edge, span) >= rateOf(edge, before) / 2)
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
  // A queue delays nearly all requests, unlike a few broken connections.
  const isQueued = (percentile(latenciesMs, 0.1) ?? 0) > runbook['steady-state-hypothesis'].p99
  const isWritable = heldIn(connectionsOf(record, fault), 'active').length === 0
  return isQueued && isWritable && keepsUsingStore(record, fault, span)
}
