// Computes incidents, data loss, epochs and counts from a drill's record. measure.ts converts them into the journal.
import { regionsWith } from '#protocol/layout.ts'
import { type ObservedEpoch, type FaultRecord, type Journal } from '#protocol/journal.ts'
import type { Region } from '#protocol/sites.ts'
import { type DerivedStore, derivedStores, mapStores, type StoreName, storeNames } from '#protocol/stores.ts'
import { breakdownIncidents, noisyAreas, type NoisyArea } from './breakdowns.ts'
import { causesOf, faultEnds, faultSpans, healAftermathMs, isUnproven, withUniqueIds, type Cause } from './causes.ts'
import { describeExternalFault, describeUncollectedEvents } from './checks.ts'
import { auditOperations, collectionGapsIn, describeMissingOperations, type OperationAudit } from './collection.ts'
import { countDuplicateEvents } from './duplicates.ts'
import { epochsOf } from './epochs.ts'
import { aftermathMs, type FaultImpactPeriod } from './explanations.ts'
import { longestGap, type Gap } from './gaps.ts'
import { ackedWrites, failuresIn, sinceMs, type AckedWrite, type ClientOperation } from './history.ts'
import {
  gapTiming,
  measureIncident,
  createMeasurementContext,
  type MeasuredIncident,
  type MeasurementContext,
} from './incidents.ts'
import {
  postgresLoss,
  findStoredRefusedWrites,
  regionalLoss,
  describeUnreadRegions,
  type LossReport,
  type RegionalLossReport,
} from './loss.ts'
import { disqualifications } from './cleanup.ts'
import { Starvation } from './starvation.ts'
import {
  type MeasuredCount,
  type IncidentMetrics,
  type StoreLossMetrics,
  type ExternalCauseFinder,
  formatMs,
} from '#runbook/objectives.ts'
import type { DrillRecord } from './record/record.ts'
import { type Thresholds } from './service.ts'
import { spanSince, type Span } from './span.ts'
import { splitBrain, type SplitBrain } from './split-brain.ts'
import { type Timing } from '#runbook/timing.ts'

export function thresholdsOf(record: DrillRecord): Thresholds {
  const hypothesis = record.runbook['steady-state-hypothesis']
  return { successRate: hypothesis['success-rate'], p99Ms: hypothesis.p99 }
}

function loadOf(record: DrillRecord): Span {
  const { load, originNs, endNs } = record
  return spanSince(originNs, { fromNs: load?.fromNs ?? originNs, toNs: load?.toNs ?? endNs })
}

function spansOfActions(record: DrillRecord): readonly Span[] {
  return record.steps.filter((step) => step.action !== null).map((step) => spanSince(record.originNs, step))
}

/** Whether the fault expired and its targets recovered before the heal started. */
function recoveredBeforeHeal({ healedNs, healBeganNs }: FaultRecord): boolean {
  return healedNs !== null && healBeganNs !== null && BigInt(healedNs) < BigInt(healBeganNs)
}

/** Returns, for each non-background fault, the period in which it could cause a failover. */
function explainingFaults(record: DrillRecord): readonly FaultImpactPeriod[] {
  const overNs = (fault: FaultRecord): string | bigint =>
    fault.backNs ??
    (isUnproven(fault) || recoveredBeforeHeal(fault) ? null : fault.endedNs) ??
    fault.healedNs ??
    record.endNs
  return record.faults
    .filter((fault) => !fault.background)
    .map((fault) => ({
      fault,
      fromMs: sinceMs(record.originNs, fault.firstNs),
      toMs: sinceMs(record.originNs, overNs(fault)) + aftermathMs(fault),
    }))
}

interface Losses extends Readonly<Record<DerivedStore, RegionalLossReport>> {
  readonly postgres: LossReport
  readonly refused: readonly string[] | null
}

function measureLosses(
  record: DrillRecord,
  operations: readonly ClientOperation[],
  acks: readonly AckedWrite[],
  causes: readonly Cause[],
): Losses {
  const { finalReads, runbook } = record
  const { postgres } = finalReads
  const ids = (
    byRegion: ReadonlyMap<Region, { readonly writeIds: ReadonlySet<string> }> | null,
  ): ReadonlyMap<Region, ReadonlySet<string>> | null =>
    byRegion === null ? null : new Map([...byRegion].map(([region, each]) => [region, each.writeIds]))
  return {
    postgres: postgresLoss(acks, postgres?.ids ?? null, causes),
    ...mapStores(derivedStores, (store) =>
      regionalLoss(regionsWith(runbook.topology, store), acks, ids(finalReads[store]), causes),
    ),
    refused: postgres === null ? null : findStoredRefusedWrites(operations, postgres.keys),
  }
}

/** Drops 404 responses for lost writes. A lost write counts once as data loss, not as an outage on every read. */
function withoutReadsOf(
  lostIds: readonly string[],
  operations: readonly ClientOperation[],
): readonly ClientOperation[] {
  const lost = new Set(lostIds)
  return operations.filter((each) => !(each.kind === 'read' && each.status === 404 && lost.has(each.key)))
}

/** Returns a function that describes the external faults whose active or recovery period overlaps a span. */
function outsideIn(record: DrillRecord): (span: Span) => string | null {
  const spans = faultSpans(record).filter(({ fault }) => fault.outside)
  return ({ fromMs, toMs }) => {
    const inside = spans.filter((each) => each.fromMs <= toMs && each.toMs + healAftermathMs >= fromMs)
    const details = inside.map(({ fault }) => describeExternalFault(record, fault)).join('; ')
    return inside.length === 0 ? null : `but with external interference: ${details}`
  }
}

/** All client traffic crosses the WAN, so failures during a WAN stall cannot be attributed to the service. */
function wanStallDescriber({ stalls, originNs }: DrillRecord): DrillMetrics['describeWanStall'] {
  const spans = stalls
    .filter(({ part, kind }) => part !== 'harness' && kind !== 'clock-step')
    .map((each) => spanSince(originNs, each))
  return ({ fromMs, toMs }) => {
    const inside = spans.filter((each) => each.fromMs <= toMs && each.toMs >= fromMs)
    const longestMs = inside.reduce((longest, each) => Math.max(longest, each.toMs - each.fromMs), 0)
    return inside.length === 0 ? null : `the WAN stalled for ${formatMs(longestMs)} during this period`
  }
}

export interface DrillMetrics {
  readonly account: OperationAudit
  readonly operations: readonly ClientOperation[]
  readonly served: readonly ClientOperation[]
  readonly acks: readonly AckedWrite[]
  readonly split: SplitBrain
  /** The operations in `served` that did not succeed. */
  readonly failures: readonly ClientOperation[]
  readonly context: MeasurementContext
  /** Sorted by start time. */
  readonly incidents: readonly MeasuredIncident[]
  /** Client areas that violate the steady-state hypothesis between incidents. */
  readonly noisy: readonly NoisyArea[]
  readonly losses: Losses
  readonly longest: { readonly timing: Timing; readonly open: boolean; readonly excuse: ExternalCauseFinder }
  /** Describes the faults from outside the drill that affect a span; null if there are none. */
  readonly disturbedBy: (span: Span) => string | null
  /** Describes the longest WAN or machine stall in a span; null if there was none. */
  readonly describeWanStall: (span: Span) => string | null
  readonly duplicated: Journal['duplicates']
  readonly epochs: readonly ObservedEpoch[]
  readonly falseFailovers: MeasuredCount
  /** Describes the operations that were not collected; null if all were. */
  readonly missing: string | null
  /** For each store, the reason why its data loss is unknown (missing operations or an unread region), or null. */
  readonly unsure: Readonly<Record<StoreName, string | null>>
}

function measureIncidents(record: DrillRecord, context: MeasurementContext): Pick<DrillMetrics, 'incidents' | 'noisy'> {
  const ofCauses = context.causes.map((cause) => measureIncident(context, cause))
  const suspects = { ends: faultEnds(record), inForce: faultSpans(record), originNs: record.originNs }
  const all = [...ofCauses, ...breakdownIncidents(context, ofCauses, suspects)]
  // Faults and commands come first so that they keep their IDs, which the loss reports refer to.
  const ids = withUniqueIds(all.map(({ cause }) => cause))
  const incidents = all
    .map((each, index) => ({ ...each, cause: ids[index] ?? each.cause }))
    .toSorted((left, right) => left.cause.t0Ms - right.cause.t0Ms)
  const inForce = faultSpans(record, true)
  return { incidents, noisy: noisyAreas(context, incidents, { ...suspects, inForce }) }
}

/**
 * Describes epochs that must exist but have no `epoch-taken` event: either writes were acknowledged in them, or they
 * leave a gap in the sequence. This happens when a controller is killed before its events are collected.
 */
function describeUnreportedEpochs(
  record: DrillRecord,
  epochs: readonly ObservedEpoch[],
  acks: readonly AckedWrite[],
): string | null {
  const taken = new Set(epochs.map(({ epoch }) => epoch))
  const named = new Set(record.events.flatMap(({ epoch }) => epoch ?? []))
  const acked = new Set(acks.map(({ epoch }) => epoch))
  const known = [...taken, ...acked]
  // Start at the first known new epoch. Attempts to take lower ones may predate the drill.
  const ofDrill = known.filter((each) => each > (record.epochBefore?.epoch ?? Math.min(...known)))
  const [lowest, highest] = [Math.min(...ofDrill), Math.max(...ofDrill)]
  const since = ofDrill.length === 0 ? [] : Array.from({ length: highest - lowest + 1 }, (_, index) => lowest + index)
  const unreported = since.filter((each) => !taken.has(each) && (acked.has(each) || !named.has(each)))
  return unreported.length === 0 ? null : `no event records which controller took epoch ${unreported.join(', ')}`
}

function countFalseFailovers(
  record: DrillRecord,
  epochs: readonly ObservedEpoch[],
  acks: readonly AckedWrite[],
): MeasuredCount {
  // No events at all means that event collection failed.
  if (record.events.length === 0) return { count: null, atLeast: 0, unknown: 'no controller events were collected' }
  const found = epochs.filter((each) => each.cause === 'false').length
  const unknown = describeUncollectedEvents(record, found) ?? describeUnreportedEpochs(record, epochs, acks)
  return unknown === null ? { count: found, atLeast: found, unknown } : { count: null, atLeast: found, unknown }
}

/** Excuses a missed limit only if every write gap above it has an external cause. Reports the longest gap's cause. */
function gapExcuse(
  { context, disturbedBy }: Pick<DrillMetrics, 'context' | 'disturbedBy'>,
  gap: Gap | null,
): ExternalCauseFinder {
  const lengthOf = ({ fromMs, toMs }: Span): number => toMs - fromMs
  return (limitMs) => {
    const excuses = (gap?.waits ?? [])
      .filter((span) => lengthOf(span) > limitMs)
      .toSorted((left, right) => lengthOf(right) - lengthOf(left))
      .map((span) => disturbedBy(span) ?? context.starvation.excuse(span, lengthOf(span) - limitMs))
    return excuses.includes(null) ? null : (excuses[0] ?? null)
  }
}

export function computeMetrics(record: DrillRecord): DrillMetrics {
  const accounted = auditOperations(record)
  const { operations } = accounted
  const acks = ackedWrites(operations)
  const load = loadOf(record)
  // Clients cannot observe a cause that starts after the load ends.
  const causes = causesOf(record).filter(({ t0Ms }) => t0Ms < load.toMs)
  const losses = measureLosses(record, operations, acks, causes)
  const served = withoutReadsOf(losses.postgres.lostIds, operations)
  const context = createMeasurementContext(accounted, served, acks, thresholdsOf(record), {
    load,
    timeoutMs: record.runbook.load.timeout,
    causes,
    endsMs: faultEnds(record)
      .filter(({ fault }) => !fault.background)
      .map(({ fromMs }) => fromMs),
    epochBefore: record.epochBefore?.epoch ?? 0,
    taken: record.events.flatMap(({ kind, epoch, atNs }) =>
      kind === 'epoch-taken' && epoch !== undefined ? [{ epoch, atMs: sinceMs(record.originNs, atNs) }] : [],
    ),
    stalls: record.stalls,
    starvation: new Starvation(record),
    originNs: record.originNs,
  })
  const gap = longestGap(context.writes, load.fromMs, load.toMs, true)
  const epochs = epochsOf(record.epochBefore, record.events, record.originNs, {
    layout: record.runbook.topology,
    ordered: spansOfActions(record),
    faults: explainingFaults(record),
  })
  const missing = describeMissingOperations(accounted)
  const disturbedBy = outsideIn(record)
  return {
    account: accounted,
    operations,
    served,
    acks,
    split: splitBrain(acks),
    failures: served.filter(({ outcome }) => outcome !== 'ok'),
    context,
    ...measureIncidents(record, context),
    losses,
    longest: {
      timing: gapTiming(context, gap, load),
      open: gap?.open ?? false,
      excuse: gapExcuse({ context, disturbedBy }, gap),
    },
    disturbedBy,
    describeWanStall: wanStallDescriber(record),
    duplicated: countDuplicateEvents(record),
    epochs,
    falseFailovers: countFalseFailovers(record, epochs, acks),
    missing,
    unsure: {
      postgres: missing,
      ...mapStores(derivedStores, (store) => missing ?? describeUnreadRegions(record, store)),
    },
  }
}

/** Wraps a count. If data is missing, the count is only a lower bound. */
export function countOrLowerBound(
  missing: string | null,
  found: number | null,
  otherwise = 'not measured',
): MeasuredCount {
  if (found === null) return { count: null, atLeast: 0, unknown: missing ?? otherwise }
  return missing === null
    ? { count: found, atLeast: found, unknown: null }
    : { count: null, atLeast: found, unknown: missing }
}

/** Failures of an incident. Operations in flight when the next incident starts count toward that one. */
function failuresOf(
  { failures, context }: DrillMetrics,
  { cause, untilMs }: MeasuredIncident,
): readonly ClientOperation[] {
  const nextMs = untilMs < context.load.toMs ? untilMs : Number.POSITIVE_INFINITY
  return failuresIn(failures, { fromMs: cause.t0Ms, untilMs, nextMs }, context.thresholds.p99Ms)
}

export function countFailedRequests(metrics: DrillMetrics, incident: MeasuredIncident): MeasuredCount {
  const { account: accounted, context } = metrics
  const holes = collectionGapsIn(accounted, {
    fromMs: incident.cause.t0Ms - context.thresholds.p99Ms,
    toMs: incident.untilMs,
  })
  return countOrLowerBound(
    holes.length === 0 ? null : describeMissingOperations(accounted, holes),
    failuresOf(metrics, incident).length,
  )
}

function storeObjectiveInput({ loss }: LossReport, missing: string | null, acks: number): StoreLossMetrics {
  const none = acks === 0 ? 'no write was acked' : 'the store was not read'
  const { count, atLeast, unknown } = countOrLowerBound(missing, loss.lostCount, none)
  return { lostCount: count, windowMs: count === null ? null : loss.windowMs, atLeast, unknown }
}

export function storeObjectiveInputs({
  losses,
  unsure,
  acks,
}: DrillMetrics): Readonly<Record<StoreName, StoreLossMetrics>> {
  return mapStores(storeNames, (store) => storeObjectiveInput(losses[store], unsure[store], acks.length))
}

export function incidentObjectiveInput(
  record: DrillRecord,
  metrics: DrillMetrics,
  incident: MeasuredIncident,
): IncidentMetrics {
  const { cause, firstWrite, firstAck, gap, gapSpan, untilMs } = incident
  const { context, disturbedBy, describeWanStall: wanStill } = metrics
  const ofAreas = [...incident.areas.values()].map((each) => each.restored)
  const restored = ofAreas.length === 0 ? [incident.restored] : ofAreas
  const afterT0 = (ms: number): Span => ({ fromMs: cause.t0Ms, toMs: Math.min(cause.t0Ms + ms, context.load.toMs) })
  const timed =
    ({ lowMs }: Timing, span: Span): ExternalCauseFinder =>
    (limitMs) =>
      disturbedBy(span) ?? context.starvation.excuse(span, lowMs - limitMs)
  const slowest = restored.reduce((left, right) => (right.lowMs > left.lowMs ? right : left))
  return {
    id: cause.id,
    cause: cause.kind,
    refused: cause.refused,
    firstWrite,
    restored,
    gap,
    failed: countFailedRequests(metrics, incident),
    excuses: {
      restored: timed(slowest, afterT0(slowest.ms ?? slowest.lowMs)),
      firstWrite:
        firstAck === null ? gapExcuse(metrics, gapSpan) : timed(firstWrite, afterT0(firstAck.doneMs - cause.t0Ms)),
      gap: gapExcuse(metrics, gapSpan),
      failed: (allowed) =>
        disturbedBy(afterT0(Math.max(...restored.map(({ highMs }) => highMs)))) ??
        wanStill({ fromMs: cause.t0Ms, toMs: untilMs }) ??
        context.starvation.excuseFailures(failuresOf(metrics, incident), allowed),
    },
    disqualified: disqualifications(record, incident),
  }
}
