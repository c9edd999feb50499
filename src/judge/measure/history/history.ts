// Stage 1: the operations that clients performed, and the acknowledged writes that were lost.
import type { Consistency } from '#schema/journal/consistency.ts'
import type { FaultRecord, Stall } from '#schema/journal/journal.ts'
import type { Operation } from '#schema/load/operation.ts'
import { type Span, spanSince } from '#schema/nanoseconds.ts'
import type { StackFacts } from '#schema/record/stack-facts.ts'
import { lossOf } from '../workloads/account.ts'
import { findFailingKeys } from '../workloads/read-paths.ts'
import { checkWorkload, type WorkloadResult } from '../workloads/workloads.ts'
import type { DrillRecord } from '../record.ts'
import { findAcceptedCrashes, findLostInCrash, presumeLost } from './accepted-loss.ts'
import { auditOperations, describeMissingOperations, isLate, loadSpan, type OperationAudit } from './collection.ts'
import { hasCachedReads } from './downtime.ts'
import {
  type AckedWrite,
  ackedWrites,
  type ClientOperation,
  findMisses,
  hasTimedOut,
  identityOf,
} from './operations.ts'
import { findPauses, type Pause } from './pauses.ts'

export interface History extends WorkloadResult {
  readonly record: DrillRecord
  readonly stack: StackFacts
  readonly account: OperationAudit
  readonly load: Span
  /** Describes the operations that were not collected; null if all were. */
  readonly missing: string | null
  /**
   * The operations, without the stale or failed reads of lost writes. A lost write counts once as data loss, not again on every read.
   * Those that a snapshot has held up are left out too.
   */
  readonly operations: readonly ClientOperation[]
  /** The acknowledged writes, including probe writes. Sorted by completion time, like `lost`. */
  readonly acks: readonly AckedWrite[]
  /** `lost`, but empty if the final reads cannot decide. An empty list does not mean that no write was lost. */
  readonly provenLost: readonly AckedWrite[]
  /** The writes whose loss the topology accepts. They are not among `acks`. */
  readonly forfeited: readonly AckedWrite[]
  /** The reads that missed an acknowledged write, each with that write. */
  readonly misses: ReadonlyMap<ClientOperation, AckedWrite>
  /** The acked markers that the final read did not find. */
  readonly lostMarkers: readonly Operation[]
  /** Stalls of the machine or the WAN, in chronological order. */
  readonly stalled: readonly (Span & Pick<Stall, 'part'>)[]
  /** `stalled`, plus the periods in which a client was late. */
  readonly disturbed: readonly Span[]
  readonly pauses: readonly Pause[]
}

const byStart = (left: Span, right: Span): number => left.fromMs - right.fromMs

/**
 * The stalls that affect the clients' measurements, which excludes those of the harness's event loop and steps of the
 * wall clock.
 */
function stalledSpans(stalls: readonly Stall[], originNs: bigint): History['stalled'] {
  return stalls
    .filter(({ part, kind }) => part !== 'harness' && kind !== 'clock-step')
    .map((stall) => {
      const { fromMs, toMs } = spanSince(originNs, stall)
      // The monotonic clock stops while the machine sleeps.
      return { part: stall.part, fromMs, toMs: Math.max(toMs, fromMs + stall.ms) }
    })
    .sort(byStart)
}

function lateSpans(operations: readonly ClientOperation[]): readonly Span[] {
  return operations
    .filter(isLate)
    .map(({ intendedMs, startedMs }) => ({ fromMs: intendedMs, toMs: startedMs ?? intendedMs }))
}

/** Whether an operation was slow, or timed out, only because firedrill paused the services for a snapshot. */
function wasHeldBySnapshot(operation: ClientOperation, { evidence, runbook }: DrillRecord): boolean {
  const { intendedMs, doneMs, outcome } = operation
  const { p99 } = runbook['steady-state-hypothesis']
  if (doneMs - intendedMs <= p99 || (outcome !== 'ok' && !hasTimedOut(operation, runbook.load.timeout))) return false
  const overlapOf = ({ fromMs, toMs }: Span): number => Math.min(doneMs, toMs) - Math.max(intendedMs, fromMs)
  return (evidence.snapshotPauses ?? []).some((pause) => doneMs - intendedMs - overlapOf(pause) <= p99)
}

/**
 * Whether a table of the failed database contains every write that the final read found. This confirms the final read,
 * which a cache or a replica may have answered.
 */
function isReadConfirmed({ finalReads }: DrillRecord, { store }: FaultRecord, acks: readonly AckedWrite[]): boolean {
  const found = acks.filter(({ key }) => finalReads.primary?.keys.has(key))
  const tables = finalReads.tables?.after.filter((table) => table.store === store?.service) ?? []
  return tables.some(({ rows }) => found.every(({ key }) => key in rows))
}

/**
 * Checks the writes against the final read. A write has *vanished* if it was never acknowledged, but a client read it
 * and it is now missing. That client relied on the write, so it counts as acknowledged at its send time, and as lost.
 * In a stack with epochs it is only reported as an anomaly, because its epoch is unknown.
 */
function checkWrites(record: DrillRecord, account: OperationAudit, forfeitedKeys: ReadonlySet<string>) {
  const isOwed = ({ key }: ClientOperation): boolean => !forfeitedKeys.has(key)
  const acks = ackedWrites([...account.operations, ...account.probes]).filter(isOwed)
  let result = checkWorkload(record, account, acks)
  const isCached = record.faults.some(
    (fault) =>
      hasCachedReads({ record, operations: account.operations }, fault) && !isReadConfirmed(record, fault, acks),
  )
  if (isCached && record.stack.isReadIndirectly)
    result = { ...result, lossDoubt: 'a cache may have answered the final read; add "verify"' }
  if (record.stack.hasEpochs || result.lost === null) return { ...result, acks }
  const added = (result.vanished ?? [])
    .filter(isOwed)
    .map((write): AckedWrite => ({ ...write, outcome: 'ok', doneMs: write.sentMs }))
  return {
    ...result,
    acks: ackedWrites([...acks, ...added]),
    lost: ackedWrites([...result.lost.filter(isOwed), ...added]),
  }
}

export function buildHistory(record: DrillRecord): History {
  const { stack, finalReads } = record
  const account = auditOperations(record)
  const all = checkWrites(record, account, new Set())
  const crashes = findAcceptedCrashes(record)
  const forfeited = [...new Set(crashes.flatMap((fault) => findLostInCrash(record, all, fault)))]
  const forfeitedKeys = new Set(forfeited.map(({ key }) => key))
  const { acks, ...result } = forfeited.length === 0 ? all : checkWrites(record, account, forfeitedKeys)
  const lostOnRead = result.paths?.filter(({ name }) => name === 'read').flatMap(lossOf) ?? []
  const provenLost = result.lost ?? []
  const lostIds = new Set([...provenLost, ...forfeited, ...lostOnRead].map((write) => identityOf(write, finalReads)))
  const isOfLostWrite =
    result.lost === null ? presumeLost(record, acks, crashes) : ({ key }: ClientOperation): boolean => lostIds.has(key)
  const failingKeys = findFailingKeys(record)
  const isOfFailingKey = ({ request, key, outcome, status }: ClientOperation): boolean =>
    request === 'read' && outcome !== 'ok' && typeof status === 'number' && failingKeys.has(key)
  const operations = account.operations.filter(
    (operation) =>
      !(operation.stale && isOfLostWrite(operation)) &&
      !isOfFailingKey(operation) &&
      !wasHeldBySnapshot(operation, record),
  )
  const stalled = stalledSpans(record.stalls, record.originNs)
  // Workloads on shared keys write only to the first store, so the stores derived from it are not checked.
  const stores = result.consistency === undefined ? stack.stores : stack.stores.slice(0, 1)
  return {
    record,
    stack: { ...stack, stores: stack.isAvailabilityOnly ? [] : stores },
    account,
    load: loadSpan(record),
    missing: describeMissingOperations(account),
    operations,
    acks,
    provenLost,
    forfeited,
    misses: findMisses(operations, acks),
    ...result,
    lostMarkers: (record.markers ?? []).filter(
      ({ outcome, key }) => outcome === 'ok' && crashes.length === 0 && finalReads.primary?.keys.has(key) === false,
    ),
    stalled,
    disturbed: [...stalled, ...lateSpans(account.operations)].sort(byStart),
    pauses: findPauses(
      account.operations,
      stalled.filter(({ part }) => part === 'machine'),
    ),
  }
}

/** The counts of anomalies that the workload can detect, by kind. */
export function talliesOf({ consistency, queue }: History): Partial<Record<string, Consistency['lostUpdates']>> {
  return consistency?.counts ?? queue?.counts ?? {}
}
