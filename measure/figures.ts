// The figures of a drill, from its record: incidents, losses, epochs, counts. What they become in the journal is measure.ts's.
import { regionsWith } from '#protocol/layout.ts'
import { type EpochSeen, type FaultRecord, type Journal } from '#protocol/journal.ts'
import type { Region } from '#protocol/sites.ts'
import { type DerivedStore, derivedStores, ofStores, type StoreName, storeNames } from '#protocol/stores.ts'
import { breakdownIncidents, noisyAreas, type Noise } from './breakdowns.ts'
import { causesOf, faultEnds, faultSpans, healAftermathMs, isUnproven, withOwnIds, type Cause } from './causes.ts'
import { outsideWords, unheardWords } from './checks.ts'
import { account, holesIn, missingWords, type Account } from './collection.ts'
import { duplicates } from './duplicates.ts'
import { epochsOf } from './epochs.ts'
import { aftermathMs, type Explaining } from './explanations.ts'
import { longestGap, type Gap } from './gaps.ts'
import { ackedWrites, failuresIn, sinceMs, type AckedWrite, type ClientOperation } from './history.ts'
import { gapTiming, measureIncident, sceneOf, type IncidentMeasured, type Scene } from './incidents.ts'
import {
  postgresLoss,
  refusedButPresent,
  regionalLoss,
  unreadWords,
  type LossReport,
  type RegionalLossReport,
} from './loss.ts'
import { disqualifications } from './cleanup.ts'
import { Starvation } from './starvation.ts'
import { type Counted, type DemandedIncident, type DemandedStore, type Excuse, formatMs } from '#runbook/objectives.ts'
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

/** Its time was over, and all of it was back before anybody healed it. */
function isBackByItself({ healedNs, healBeganNs }: FaultRecord): boolean {
  return healedNs !== null && healBeganNs !== null && BigInt(healedNs) < BigInt(healBeganNs)
}

/** From its first effect until what it broke was back, or it had ended by itself, or was shown to be healed. */
function explainingFaults(record: DrillRecord): readonly Explaining[] {
  const overNs = (fault: FaultRecord): string | bigint =>
    fault.backNs ??
    (isUnproven(fault) || isBackByItself(fault) ? null : fault.endedNs) ??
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
    ...ofStores(derivedStores, (store) =>
      regionalLoss(regionsWith(runbook.topology, store), acks, ids(finalReads[store]), causes),
    ),
    refused: postgres === null ? null : refusedButPresent(operations, postgres.keys),
  }
}

/** That a lost write is not found is the truth: it counts as loss, once, and not as outage for as long as somebody asks for it. */
function withoutReadsOf(
  lostIds: readonly string[],
  operations: readonly ClientOperation[],
): readonly ClientOperation[] {
  const lost = new Set(lostIds)
  return operations.filter((each) => !(each.kind === 'read' && each.status === 404 && lost.has(each.key)))
}

/** What comes back from an outside fault disturbs for as long as what comes back from one of the drill's. */
function outsideIn(record: DrillRecord): (span: Span) => string | null {
  const spans = faultSpans(record).filter(({ fault }) => fault.outside)
  return ({ fromMs, toMs }) => {
    const inside = spans.filter((each) => each.fromMs <= toMs && each.toMs + healAftermathMs >= fromMs)
    const told = inside.map(({ fault }) => outsideWords(record, fault)).join('; ')
    return inside.length === 0 ? null : `but not by this drill: ${told}`
  }
}

/** All that clients send goes through the WAN: what failed while it stood still says nothing of the service. */
function wanStillIn({ stalls, originNs }: DrillRecord): Figures['wanStill'] {
  const spans = stalls
    .filter(({ part, kind }) => part !== 'harness' && kind !== 'clock-step')
    .map((each) => spanSince(originNs, each))
  return ({ fromMs, toMs }) => {
    const inside = spans.filter((each) => each.fromMs <= toMs && each.toMs >= fromMs)
    const longestMs = inside.reduce((longest, each) => Math.max(longest, each.toMs - each.fromMs), 0)
    return inside.length === 0 ? null : `the WAN stood still for ${formatMs(longestMs)} meanwhile`
  }
}

export interface Figures {
  readonly account: Account
  readonly operations: readonly ClientOperation[]
  readonly served: readonly ClientOperation[]
  readonly acks: readonly AckedWrite[]
  readonly split: SplitBrain
  /** Those of `served` that went wrong. */
  readonly failures: readonly ClientOperation[]
  readonly scene: Scene
  /** In order of their t0. */
  readonly incidents: readonly IncidentMeasured[]
  /** Areas that miss the hypothesis outside of all incidents. */
  readonly noisy: readonly Noise[]
  readonly losses: Losses
  readonly longest: { readonly timing: Timing; readonly open: boolean; readonly excuse: Excuse }
  /** Describes the faults from outside the drill that affect a span; null if there are none. */
  readonly disturbedBy: (span: Span) => string | null
  /** That the WAN, or the machine, stood still in a span; null: it did not. */
  readonly wanStill: (span: Span) => string | null
  readonly duplicated: Journal['duplicates']
  readonly epochs: readonly EpochSeen[]
  readonly falseFailovers: Counted
  /** Why counts over all operations are unknown; null: nothing is missing. */
  readonly missing: string | null
  /** Why what a store lost is unknown: that, or a region that was not read. */
  readonly unsure: Readonly<Record<StoreName, string | null>>
}

function measureIncidents(record: DrillRecord, scene: Scene): Pick<Figures, 'incidents' | 'noisy'> {
  const ofCauses = scene.causes.map((cause) => measureIncident(scene, cause))
  const suspects = { ends: faultEnds(record), inForce: faultSpans(record), originNs: record.originNs }
  const all = [...ofCauses, ...breakdownIncidents(scene, ofCauses, suspects)]
  // Faults and orders keep their ids: losses are told by them.
  const ids = withOwnIds(all.map(({ cause }) => cause))
  const incidents = all
    .map((each, index) => ({ ...each, cause: ids[index] ?? each.cause }))
    .toSorted((left, right) => left.cause.t0Ms - right.cause.t0Ms)
  const inForce = faultSpans(record, true)
  return { incidents, noisy: noisyAreas(scene, incidents, { ...suspects, inForce }) }
}

/**
 * Why an epoch may have come that nobody knows the cause of: writes were acked under it, and no event tells that it was taken; or no event
 * names it at all, though a later one is known. A controller that is killed takes with it what it has not told yet.
 */
function untoldWords(record: DrillRecord, epochs: readonly EpochSeen[], acks: readonly AckedWrite[]): string | null {
  const taken = new Set(epochs.map(({ epoch }) => epoch))
  const named = new Set(record.events.flatMap(({ epoch }) => epoch ?? []))
  const acked = new Set(acks.map(({ epoch }) => epoch))
  const known = [...taken, ...acked]
  // The epoch in which the drill began was taken before it; and who tried to take the next one may have given up before it.
  const ofDrill = known.filter((each) => each > (record.epochBefore?.epoch ?? Math.min(...known)))
  const [lowest, highest] = [Math.min(...ofDrill), Math.max(...ofDrill)]
  const since = ofDrill.length === 0 ? [] : Array.from({ length: highest - lowest + 1 }, (_, index) => lowest + index)
  const untold = since.filter((each) => !taken.has(each) && (acked.has(each) || !named.has(each)))
  return untold.length === 0 ? null : `no event says who took epoch ${untold.join(', ')}`
}

function countFalseFailovers(record: DrillRecord, epochs: readonly EpochSeen[], acks: readonly AckedWrite[]): Counted {
  // Without a single event nobody was listened to.
  if (record.events.length === 0) return { count: null, atLeast: 0, unknown: 'no event of any controller was read' }
  const found = epochs.filter((each) => each.cause === 'false').length
  const unknown = unheardWords(record, found) ?? untoldWords(record, epochs, acks)
  return unknown === null ? { count: found, atLeast: found, unknown } : { count: null, atLeast: found, unknown }
}

/** Every gap above the limit needs its own excuse. Returns that of the longest. */
function gapExcuse({ scene, disturbedBy }: Pick<Figures, 'scene' | 'disturbedBy'>, gap: Gap | null): Excuse {
  const lengthOf = ({ fromMs, toMs }: Span): number => toMs - fromMs
  return (limitMs) => {
    const excuses = (gap?.waits ?? [])
      .filter((span) => lengthOf(span) > limitMs)
      .toSorted((left, right) => lengthOf(right) - lengthOf(left))
      .map((span) => disturbedBy(span) ?? scene.starvation.excuse(span, lengthOf(span) - limitMs))
    return excuses.includes(null) ? null : (excuses[0] ?? null)
  }
}

export function computeFigures(record: DrillRecord): Figures {
  const accounted = account(record)
  const { operations } = accounted
  const acks = ackedWrites(operations)
  const load = loadOf(record)
  // What began when the load was over was seen by no client.
  const causes = causesOf(record).filter(({ t0Ms }) => t0Ms < load.toMs)
  const losses = measureLosses(record, operations, acks, causes)
  const served = withoutReadsOf(losses.postgres.lostIds, operations)
  const scene = sceneOf(accounted, served, acks, thresholdsOf(record), {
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
  const gap = longestGap(scene.writes, load.fromMs, load.toMs, true)
  const epochs = epochsOf(record.epochBefore, record.events, record.originNs, {
    layout: record.runbook.topology,
    ordered: spansOfActions(record),
    faults: explainingFaults(record),
  })
  const missing = missingWords(accounted)
  const disturbedBy = outsideIn(record)
  return {
    account: accounted,
    operations,
    served,
    acks,
    split: splitBrain(acks),
    failures: served.filter(({ outcome }) => outcome !== 'ok'),
    scene,
    ...measureIncidents(record, scene),
    losses,
    longest: {
      timing: gapTiming(scene, gap, load),
      open: gap?.open ?? false,
      excuse: gapExcuse({ scene, disturbedBy }, gap),
    },
    disturbedBy,
    wanStill: wanStillIn(record),
    duplicated: duplicates(record),
    epochs,
    falseFailovers: countFalseFailovers(record, epochs, acks),
    missing,
    unsure: {
      postgres: missing,
      ...ofStores(derivedStores, (store) => missing ?? unreadWords(record, store)),
    },
  }
}

/** What was found, which is all that there is only where nothing is missing. */
export function countedWith(missing: string | null, found: number | null, otherwise = 'not measured'): Counted {
  if (found === null) return { count: null, atLeast: 0, unknown: missing ?? otherwise }
  return missing === null
    ? { count: found, atLeast: found, unknown: null }
    : { count: null, atLeast: found, unknown: missing }
}

/** Of an incident: what was under way when the next one began belongs to that. */
function failuresOf({ failures, scene }: Figures, { cause, untilMs }: IncidentMeasured): readonly ClientOperation[] {
  const nextMs = untilMs < scene.load.toMs ? untilMs : Number.POSITIVE_INFINITY
  return failuresIn(failures, { fromMs: cause.t0Ms, untilMs, nextMs }, scene.thresholds.p99Ms)
}

export function failedIn(figures: Figures, incident: IncidentMeasured): Counted {
  const { account: accounted, scene } = figures
  const holes = holesIn(accounted, { fromMs: incident.cause.t0Ms - scene.thresholds.p99Ms, toMs: incident.untilMs })
  return countedWith(holes.length === 0 ? null : missingWords(accounted, holes), failuresOf(figures, incident).length)
}

function demandedStore({ loss }: LossReport, missing: string | null, acks: number): DemandedStore {
  const none = acks === 0 ? 'no write was acked' : 'it was not read'
  const { count, atLeast, unknown } = countedWith(missing, loss.lostCount, none)
  return { lostCount: count, windowMs: count === null ? null : loss.windowMs, atLeast, unknown }
}

export function demandedStores({ losses, unsure, acks }: Figures): Readonly<Record<StoreName, DemandedStore>> {
  return ofStores(storeNames, (store) => demandedStore(losses[store], unsure[store], acks.length))
}

export function demandedIncident(record: DrillRecord, figures: Figures, incident: IncidentMeasured): DemandedIncident {
  const { cause, firstWrite, firstAck, gap, gapSpan, untilMs } = incident
  const { scene, disturbedBy, wanStill } = figures
  const ofAreas = [...incident.areas.values()].map((each) => each.restored)
  const restored = ofAreas.length === 0 ? [incident.restored] : ofAreas
  const afterT0 = (ms: number): Span => ({ fromMs: cause.t0Ms, toMs: Math.min(cause.t0Ms + ms, scene.load.toMs) })
  const timed =
    ({ lowMs }: Timing, span: Span): Excuse =>
    (limitMs) =>
      disturbedBy(span) ?? scene.starvation.excuse(span, lowMs - limitMs)
  const slowest = restored.reduce((left, right) => (right.lowMs > left.lowMs ? right : left))
  return {
    id: cause.id,
    cause: cause.kind,
    refused: cause.refused,
    firstWrite,
    restored,
    gap,
    failed: failedIn(figures, incident),
    excuses: {
      restored: timed(slowest, afterT0(slowest.ms ?? slowest.lowMs)),
      firstWrite:
        firstAck === null ? gapExcuse(figures, gapSpan) : timed(firstWrite, afterT0(firstAck.doneMs - cause.t0Ms)),
      gap: gapExcuse(figures, gapSpan),
      failed: (allowed) =>
        disturbedBy(afterT0(Math.max(...restored.map(({ highMs }) => highMs)))) ??
        wanStill({ fromMs: cause.t0Ms, toMs: untilMs }) ??
        scene.starvation.excuseFailures(failuresOf(figures, incident), allowed),
    },
    disqualified: disqualifications(record, incident),
  }
}
