// Finds the services through which the workload reaches a store (contributing/fault-injection.md#other-stores).
import { idleBeforeLoadMs } from '#schema/database-failover.ts'
import type { FaultRecord } from '#schema/journal.ts'
import { sinceMs, type Span } from '#schema/nanoseconds.ts'
import { loadClients } from '#schema/traffic.ts'
import { percentile } from '../incidents/service.ts'
import type { DrillRecord } from '../record.ts'
import { edgesOf, intervalMs, readingsOf } from './dependencies.ts'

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
  const after = { fromMs: sinceMs(originNs, fault.databaseBackNs!), toMs: sinceMs(originNs, load.toNs) }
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
