// Evidence about an app's reads during and after an emulated database failover.
import { isNamedRequest } from '#schema/load/http-template.ts'
import type { FaultRecord } from '#schema/journal/journal.ts'
import { isWithin, sinceMs, type Span, spanSince } from '#schema/nanoseconds.ts'
import { policy } from '../../policy.ts'
import type { DrillRecord } from '../record.ts'
import type { ClientOperation } from './operations.ts'

type History = Readonly<{ record: DrillRecord; operations: readonly ClientOperation[] }>

export const readsBypassDatabase = 'requests succeeded while the database was down; use a URL that needs it, over TCP'

/** The time during which the database was certainly down. */
export function downtimeOf({ record }: History, { lastNs, databaseDownUntilNs = lastNs }: FaultRecord): Span {
  return spanSince(record.originNs, { fromNs: lastNs, toNs: databaseDownUntilNs })
}

/** Whether a read found its key while the main database was unreadable. */
export function hasCachedReads(history: History, fault: FaultRecord): boolean {
  if (fault.store !== undefined) return false
  if (history.record.stack.isAvailabilityOnly || fault.mode === undefined || fault.mode === 'read-only') return false
  const { fromMs, toMs } = downtimeOf(history, fault)
  return history.operations.some(
    ({ kind, request, outcome, stale, intendedMs, doneMs }) =>
      kind === 'read' && !isNamedRequest(request) && outcome === 'ok' && !stale && intendedMs > fromMs && doneMs < toMs,
  )
}

/** Counts the reads in the span that missed a key. One server has no replication lag, so the app has hidden an error. */
export function countMisses(
  { misses, record }: History & { readonly misses: ReadonlyMap<ClientOperation, ClientOperation> },
  span: Span,
): number {
  const storedMs = ({ key, doneMs }: ClientOperation): number => {
    if (!record.stack.effect?.isRead) return doneMs
    const foundNs = record.evidence.effects?.byKey[key]?.foundNs
    return foundNs ? sinceMs(record.originNs, foundNs) : Infinity
  }
  return [...misses].filter(
    ([{ intendedMs, doneMs }, write]) =>
      isWithin(intendedMs, span) && doneMs < span.toMs && intendedMs - storedMs(write) > policy.visibleWithinMs,
  ).length
}

/** Whether some of the operations succeeded before `backMs`, and no request among them always failed or waited. */
export function bypassDatabase(sentWhileDown: readonly ClientOperation[], backMs: number): boolean {
  const served = sentWhileDown.filter(({ outcome, doneMs }) => outcome === 'ok' && doneMs < backMs)
  const bypassing = new Set(served.map(({ request }) => request))
  const needsDatabase = ({ request, shed, outcome, sentMs, doneMs }: ClientOperation): boolean =>
    !bypassing.has(request) && !shed && (outcome !== 'ok' || doneMs - sentMs > policy.minInterruptionMs)
  return served.length > 0 && !sentWhileDown.some(needsDatabase)
}

/**
 * The reason why a check cannot time this fault's outage; null if it can.
 * @param restoredMs the time that the check would give
 */
export function whyCheckIsBlind(history: History, fault: FaultRecord, restoredMs: number | null): string | null {
  const { record, operations } = history
  if (!record.stack.isAvailabilityOnly || fault.store !== undefined) return null
  const { fromMs, toMs } = downtimeOf(history, fault)
  // A health check may be cached briefly.
  const sent = operations.filter(({ sentMs }) => sentMs >= (fromMs + toMs) / 2 && sentMs < toMs)
  if (bypassDatabase(sent, toMs)) return readsBypassDatabase
  // The downtime of an emulated failover is better evidence, and a check that never recovered has found an outage.
  if (fault.mode !== undefined || restoredMs === null) return null
  const warning = record.events.find(({ kind }) => kind === 'store-unreached')
  return [warning?.detail?.['targets']].flat().includes(fault.target) ? warning!.reason : null
}
