// Determines which effects of writes were late, lost or repeated.
import type { Consistency } from '#schema/journal/consistency.ts'
import type { FaultRecord } from '#schema/journal/journal.ts'
import type { EffectEvidence } from '#schema/load/effect.ts'
import { isWithin, sinceMs, type Span, spanSince, touches } from '#schema/nanoseconds.ts'
import { policy } from '../../policy.ts'
import { faultSpans, returnNsOf, timedFaults } from '../history/fault-spans.ts'
import { type AckedWrite, isAcked } from '../history/operations.ts'
import { type DrillRecord, faultBefore } from '../record.ts'
import { latest, type Place, sortArrivals, timesOf, type Wait, writesIn } from './account.ts'
import { firstAtOrAbove, runningMaximum } from '../sorted.ts'

/** The place of the jobs. A broker may still redeliver a skipped job, so only the backlog shows that it is lost. */
export interface EffectResult extends Place, Pick<EffectEvidence, 'backlog'> {
  /** The number of effects that were shown to be neither in time nor late. */
  readonly undecided: number
  /** The number of effects that were in time only because the limit started again after an outage. */
  readonly postponed: number
  /**
   * The number of skipped effects that the jobs still in the queue cannot account for. This is a lower bound, which is
   * exact if it equals the number of missing effects.
   */
  readonly minLost: number
  /**
   * The skipped writes whose jobs timed out before the kill, while firedrill was holding back the worker's messages.
   */
  readonly timedOut: readonly AckedWrite[]
  /** The keys with several effects; null if they cannot be counted. */
  readonly repeated: readonly string[] | null
  /** The longest time from the end of a fault until all earlier writes had their effect; null if none ended. */
  readonly drainTime: Consistency['convergence']
}

interface RegionLoss {
  readonly fault: FaultRecord
  /** The end of the failover. */
  readonly toNs: string
}

/** Each fault whose outage lasted until an operator had failed over. */
export function findRegionLosses({ runbook, steps, faults }: DrillRecord): readonly RegionLoss[] {
  if (!runbook.topology.hasManualFailover) return []
  return steps.flatMap(({ action, fromNs, toNs }) => {
    if (action !== 'failover') return []
    const fault = faultBefore({ faults }, fromNs)
    return fault === undefined ? [] : { fault, toNs }
  })
}

/**
 * The missing jobs that replication lag explains: those of the last writes before a region was lost. Empty unless the
 * drill had built up a backlog, because a queue that is not replicated at all would otherwise lose the same jobs.
 */
function findUnreplicated(record: DrillRecord, waits: readonly Wait[]): readonly Wait[] {
  const [loss] = findRegionLosses(record)
  const { laggingStores = [] } = record.runbook.topology
  const hasLaggingQueue = laggingStores.length > 1
  if (loss?.fault.backlogFromNs === undefined || !hasLaggingQueue) return []
  const earlier = waits.filter(({ write }) => write.sentMs < sinceMs(record.originNs, loss.fault.lastNs))
  const endMs = latest(earlier.map(({ write }) => write.sentMs))
  const missing = earlier.filter(({ isMissing }) => isMissing)
  const areLast = missing.every(({ write }) => write.doneMs > endMs - policy.replicaSkewMs)
  return areLast && missing.length * 2 < earlier.filter(({ absentMs }) => absentMs > endMs).length ? missing : []
}

/**
 * The periods in which no worker can deliver: an outage that the plan expects, or a fault or a move that makes the
 * effects unreadable.
 */
function outagesOf(record: DrillRecord, { unreadable }: EffectEvidence): readonly Span[] {
  // A move that rebuilds a region pauses the database for its snapshot.
  const moves = record.runbook.topology.rebuildsFormerPrimary
    ? record.steps.filter(({ action }) => action !== null)
    : []
  const disturbances = [...faultSpans(record), ...moves.map((step) => spanSince(record.originNs, step))]
  const expected = timedFaults(record).flatMap((fault) => {
    const toNs = returnNsOf(fault)
    return toNs === null ? [] : { fromNs: fault.firstNs, toNs }
  })
  const losses = findRegionLosses(record).map(({ fault, toNs }) => ({
    fromNs: fault.backlogFromNs ?? fault.firstNs,
    toNs,
  }))
  return [...expected, ...losses, ...unreadable]
    .map((span) => spanSince(record.originNs, span))
    .filter((span) => disturbances.some((disturbance) => touches(disturbance, span)))
    .toSorted((left, right) => left.fromMs - right.fromMs)
}

function drainTimeOf(record: DrillRecord, waits: readonly Wait[]): EffectResult['drainTime'] {
  const inOrder = waits.toSorted((left, right) => left.write.doneMs - right.write.doneMs)
  const ackedMs = inOrder.map(({ write }) => write.doneMs)
  const latestMs = {
    absentMs: runningMaximum(inOrder.map(({ absentMs }) => absentMs)),
    foundMs: runningMaximum(inOrder.map(({ foundMs }) => foundMs)),
  }
  const drains = faultSpans(record)
    .filter(({ fault }) => !fault.permanent)
    .map(({ fault, toMs }) => {
      const fromMs = fault.mode === undefined ? toMs : sinceMs(record.originNs, fault.availableNs!)
      const lastEarlier = firstAtOrAbove(ackedMs, fromMs) - 1
      const until = (side: 'absentMs' | 'foundMs') => Math.max(0, (latestMs[side][lastEarlier] ?? fromMs) - fromMs)
      return { fromMs, minMs: until('absentMs'), maxMs: until('foundMs') }
    })
  const [longest] = drains.toSorted((left, right) => right.minMs - left.minMs)
  if (longest === undefined) return null
  const maxMs = latest(drains.map((drain) => drain.maxMs))
  return maxMs === Infinity
    ? { ...longest, maxMs: null, reason: 'effects are missing' }
    : { ...longest, maxMs, reason: null }
}

/**
 * The jobs that timed out while firedrill was stepping their worker, that is, holding back its messages to time the
 * kill. Later jobs finish ahead of such a job before the kill, which distinguishes it from a job that dies with the
 * worker. Each message that the worker abandoned just before the kill may explain one more job, the oldest first.
 */
function findTimedOut({ faults, originNs }: DrillRecord, waits: readonly Wait[], skipped: readonly Wait[]) {
  const newestDoneBy = (ns: string): number =>
    latest(waits.flatMap(({ write, foundMs }) => (foundMs <= sinceMs(originNs, ns) ? write.sentMs : [])))
  return faults.flatMap(({ backlog, firstNs }) => {
    if (backlog?.steppedUntilNs === undefined) return []
    const span = { fromMs: newestDoneBy(firstNs), toMs: newestDoneBy(backlog.steppedUntilNs) }
    const neverDone = skipped.flatMap(({ write, foundMs }) => (foundMs === Infinity ? write : []))
    const atKill = neverDone.filter(({ doneMs }) => doneMs > span.fromMs && !isWithin(doneMs, span))
    const overtaken = neverDone.filter(({ doneMs }) => isWithin(doneMs, span))
    return [...overtaken, ...atKill.slice(0, backlog.abandonedMessages ?? 0)]
  })
}

/**
 * Checks the effects of the writes.
 * @param writes the writes that must have an effect
 * @returns undefined if no effects were recorded
 */
export function checkEffects(record: DrillRecord, writes: readonly AckedWrite[]): EffectResult | undefined {
  const { originNs, stack, evidence } = record
  if (stack.effect === undefined || evidence.effects === undefined) return undefined
  const { withinMs, isListed } = stack.effect
  const { byKey, backlog, doubt } = evidence.effects
  const outages = outagesOf(record, evidence.effects)
  const all = writes.map((write): Wait => {
    let dueMs = write.doneMs + withinMs
    for (const { fromMs, toMs } of outages) if (fromMs < dueMs) dueMs = Math.max(dueMs, toMs + withinMs)
    return { ...timesOf(originNs, write, byKey[write.key]), dueMs }
  })
  const unreplicated = findUnreplicated(record, all)
  const waits = all.filter((wait) => !unreplicated.includes(wait))
  const arrivals = sortArrivals(waits, doubt)
  const { skipped } = arrivals
  const others = [...new Set(waits).difference(new Set(skipped))]
  const minLost = backlog === null || doubt !== null ? 0 : Math.max(0, skipped.length - backlog)
  const timedOut = findTimedOut(record, waits, skipped)
  return {
    kind: 'job',
    name: 'the effect',
    ...arrivals,
    unreplicated: writesIn(unreplicated),
    lost: minLost === skipped.length ? writesIn(skipped).filter((write) => !timedOut.includes(write)) : [],
    undecided: others.filter(({ absentMs, dueMs, foundMs }) => absentMs <= dueMs && foundMs > dueMs).length,
    postponed: others.filter(({ write, dueMs, foundMs }) => foundMs > write.doneMs + withinMs && foundMs <= dueMs)
      .length,
    minLost,
    timedOut,
    repeated: isListed ? Object.keys(byKey).filter((key) => byKey[key]!.count > 1) : null,
    drainTime: drainTimeOf(record, minLost === skipped.length ? others : waits),
    backlog,
  }
}

/** Whether a write got the status 202, which only promises later processing (RFC 9110, section 15.3.3). */
export function hasAcceptedWrites({ operations }: DrillRecord): boolean {
  return operations.some((operation) => isAcked(operation) && operation.status === 202)
}

/**
 * Returns the missing writes that a background worker may still store. This requires evidence that the app stores its
 * writes in the background. Writes that a client has already read are excluded.
 */
export function findUnprocessed(
  record: DrillRecord,
  missing: readonly AckedWrite[],
  acks: readonly AckedWrite[],
): readonly AckedWrite[] {
  const { stack, operations, finalReads, evidence } = record
  const isAccepted = hasAcceptedWrites(record)
  const hasStopped = missing.at(-1) === acks.at(-1)
  const isInBackground = finalReads.isDeferred ? isAccepted || hasStopped : isAccepted && stack.isReadIndirectly
  if (!stack.effect?.isRead && !isInBackground) return []
  // With `verify`, ignore the clients' reads, which may find a write before the effect that the query looks for exists.
  const reads = stack.isReadIndirectly ? operations.filter(({ kind }) => kind === 'read') : []
  const found = new Set(reads.flatMap(({ outcome, stale, key }) => (outcome === 'ok' && !stale ? key : [])))
  return missing.filter(({ key }) => !found.has(key) && !evidence.effects?.byKey[key]?.foundNs)
}
