// Evidence about an app's reads during and after an emulated database failover.
import { isOfDatabase } from '#schema/faults/database-failover.ts'
import type { FaultRecord } from '#schema/journal/journal.ts'
import { isWithin, sinceMsOrNever, type Span, spanSince } from '#schema/nanoseconds.ts'
import { policy } from '../../policy.ts'
import type { DrillRecord } from '../record.ts'
import { type ClientOperation, isAnsweredRead } from './operations.ts'
import { inFlightDuring } from './in-flight.ts'

type History = Readonly<{ record: DrillRecord; operations: readonly ClientOperation[] }>

export const readsBypassDatabase = 'requests succeeded while the database was down; use a URL that needs it, over TCP'

/** The time during which the database was certainly down. */
export function downtimeOf({ record }: History, { lastNs, databaseDownUntilNs = lastNs }: FaultRecord): Span {
  return spanSince(record.originNs, { fromNs: lastNs, toNs: databaseDownUntilNs })
}

/** Whether a read found its key while the database was down, which means that a cache or a replica answered it. */
export function hasCachedReads(history: History, fault: FaultRecord): boolean {
  if (!isOfDatabase(fault)) return false
  if (history.record.stack.isAvailabilityOnly || fault.mode === undefined || fault.mode === 'read-only') return false
  const { fromMs, toMs } = downtimeOf(history, fault)
  return inFlightDuring(history.operations, { fromMs, toMs }).some(
    (operation) =>
      isAnsweredRead(operation) && !operation.stale && operation.intendedMs > fromMs && operation.doneMs < toMs,
  )
}

/**
 * Counts the reads in the span that did not find an acknowledged write. A single server has no replication lag, so such
 * a read means that the app has hidden a database error.
 */
export function countMisses(
  { misses, record }: History & { readonly misses: ReadonlyMap<ClientOperation, ClientOperation> },
  span: Span,
): number {
  const storedMs = ({ key, doneMs }: ClientOperation): number => {
    if (!record.stack.effect?.isRead) return doneMs
    return sinceMsOrNever(record.originNs, record.evidence.effects?.byKey[key]?.foundNs)
  }
  const { withinMs = 0 } = record.evidence.paths?.paths.find(({ name }) => name === 'read') ?? {}
  const lagMs = Math.max(policy.visibleWithinMs, withinMs)
  return [...misses].filter(
    ([{ intendedMs, doneMs }, write]) =>
      isWithin(intendedMs, span) && doneMs < span.toMs && intendedMs - storedMs(write) > lagMs,
  ).length
}

/**
 * Whether the operations seem not to use the database: some succeeded before it was back at `backMs`, and each kind of
 * request that failed or waited also succeeded at least once in that time.
 */
export function bypassDatabase(sent: readonly ClientOperation[], backMs: number): boolean {
  const served = sent.filter(({ outcome, doneMs }) => outcome === 'ok' && doneMs < backMs)
  const bypassing = new Set(served.map(({ request }) => request))
  const needsDatabase = ({ request, shed, outcome, sentMs, doneMs }: ClientOperation): boolean =>
    !bypassing.has(request) && !shed && (outcome !== 'ok' || doneMs - sentMs > policy.minInterruptionMs)
  return served.length > 0 && !sent.some(needsDatabase)
}

/** The operations of the second half of the downtime. Earlier ones may be answered from a brief cache. */
export function sentWhileDown(history: History, fault: FaultRecord, operations = history.operations) {
  const { fromMs, toMs } = downtimeOf(history, fault)
  const secondHalf = { fromMs: (fromMs + toMs) / 2, toMs }
  return inFlightDuring(operations, secondHalf).filter(({ sentMs }) => isWithin(sentMs, secondHalf))
}

/**
 * Whether some kind of request always failed or waited while the dependency was down, which proves that the request
 * needs the dependency.
 */
export function isNeededByRequests(history: History, fault: FaultRecord): boolean {
  const sent = sentWhileDown(history, fault).filter(({ shed }) => !shed)
  return sent.length > 0 && !bypassDatabase(sent, downtimeOf(history, fault).toMs)
}

/**
 * The reason why the workload's `check` request cannot measure this fault's outage; null if it can.
 * @param restoredMs the recovery time that the `check` request measured
 */
export function whyCheckIsBlind(history: History, fault: FaultRecord, restoredMs: number | null): string | null {
  const { record } = history
  if (!record.stack.isAvailabilityOnly || !isOfDatabase(fault)) return null
  if (bypassDatabase(sentWhileDown(history, fault), downtimeOf(history, fault).toMs)) return readsBypassDatabase
  // Ignore the `store-unreached` warning for an emulated failover, whose downtime was examined above, and for a `check`
  // request that never recovered, which has evidently detected an outage.
  if (fault.mode !== undefined || restoredMs === null) return null
  const warning = record.events.find(({ kind }) => kind === 'store-unreached')
  return [warning?.detail?.['targets']].flat().includes(fault.target) ? warning!.reason : null
}
