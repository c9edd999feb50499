// Measures an incident: the time until service and writes recovered in each client area, and the longest write gap.
import type { Stall } from '#protocol/journal.ts'
import type { Area } from '#protocol/sites.ts'
import type { Cause } from './causes.ts'
import { collectionGapsIn, isLate, describeMissingOperations, type OperationAudit } from './collection.ts'
import { firstWrite, type FirstWrite } from './first-write.ts'
import { reduceLoadHint, type Starvation } from './starvation.ts'
import { longestGap, timingWithoutWrites, writesOf, type Gap, type WriteTimes } from './gaps.ts'
import { isAcked, type AckedWrite, type ClientOperation } from './history.ts'
import { restoredTiming, ServiceHistory, windowMs, type HealthyPeriod, type Thresholds } from './service.ts'
import { firstAfter } from './sorted.ts'
import { coveredMs, spanSince, type Span } from './span.ts'
import {
  laterOf,
  widenBounds,
  widenLowerBound,
  unrecoveredTiming,
  unknownTiming,
  worstOf,
  type Timing,
} from '#runbook/timing.ts'

/** Maximum fraction of an outage that stalls and late clients may cover before its duration becomes unknown. */
const maxDisturbedRatio = 0.1
/** Client lateness up to this long only widens the uncertainty range. */
const lateForMs = 1000

/** After this long of continuous good service, recovery is final and later errors belong to another incident. */
export const stableRecoveryMs = 30_000

/** Indexed drill data, shared by the measurements of all incidents. */
export interface MeasurementContext {
  readonly account: OperationAudit
  /** Operations by client area. Excludes reads of lost writes, shed operations, and successes that the client sent late. */
  readonly services: ReadonlyMap<Area, ServiceHistory>
  readonly thresholds: Thresholds
  /** Sorted by completion time. */
  readonly acks: ReadonlyMap<Area | 'all', readonly AckedWrite[]>
  readonly writes: WriteTimes
  readonly writesOf: ReadonlyMap<Area, WriteTimes>
  /** Sent writes, sorted by send time. */
  readonly sent: ReadonlyMap<Area | 'all', readonly ClientOperation[]>
  readonly load: { readonly fromMs: number; readonly toMs: number }
  /** The clients' request timeout. */
  readonly timeoutMs: number
  /** Faults and operator commands, in chronological order. */
  readonly causes: readonly Cause[]
  /** End times of non-background faults. */
  readonly endsMs: readonly number[]
  /** Stalls of the machine, the WAN or a client, in chronological order. */
  readonly stalled: readonly Span[]
  /** `stalled`, plus the periods in which a client was late. */
  readonly disturbed: readonly Span[]
  readonly starvation: Starvation
  /** Strictly increasing epochs with their start times. */
  readonly epochs: readonly { readonly epoch: number; readonly fromMs: number }[]
}

const inOrder = (spans: readonly Span[]): readonly Span[] => spans.toSorted((left, right) => left.fromMs - right.fromMs)

/** Ignores harness event-loop stalls and wall-clock steps, which do not affect the clients' measurements. */
function stalledSpans(stalls: readonly Stall[], originNs: bigint): readonly Span[] {
  return inOrder(
    stalls
      .filter(({ part, kind }) => part !== 'harness' && kind !== 'clock-step')
      .map((each) => {
        const { fromMs, toMs } = spanSince(originNs, each)
        // The monotonic clock stops while the machine sleeps.
        return { fromMs, toMs: Math.max(toMs, fromMs + each.ms) }
      }),
  )
}

function lateSpans(operations: readonly ClientOperation[]): readonly Span[] {
  return operations
    .filter(isLate)
    .map(({ intendedMs, startedMs }) => ({ fromMs: intendedMs, toMs: startedMs ?? intendedMs }))
}

function sentWrites(operations: readonly ClientOperation[]): readonly ClientOperation[] {
  return operations
    .filter(({ kind, shed }) => kind === 'write' && shed !== true)
    .toSorted((left, right) => left.sentMs - right.sentMs)
}

export function createMeasurementContext(
  account: OperationAudit,
  served: readonly ClientOperation[],
  acks: readonly AckedWrite[],
  thresholds: Thresholds,
  rest: Pick<MeasurementContext, 'load' | 'timeoutMs' | 'causes' | 'endsMs' | 'starvation'> & {
    readonly stalls: readonly Stall[]
    readonly originNs: bigint
    readonly epochBefore: number
    /** Epochs that controllers took. */
    readonly taken: readonly { readonly epoch: number; readonly atMs: number }[]
  },
): MeasurementContext {
  const { stalls, originNs, epochBefore, taken, ...more } = rest
  const used = [...account.areas.keys()]
  const stalled = stalledSpans(stalls, originNs)
  const tried = served.filter(({ shed }) => shed !== true)
  const ofArea = (area: Area): readonly ClientOperation[] => tried.filter((each) => each.area === area)
  return {
    ...more,
    account,
    thresholds,
    acks: new Map<Area | 'all', typeof acks>([
      ['all', acks],
      ...used.map((area) => [area, acks.filter((each) => each.area === area)] as const),
    ]),
    services: new Map(
      used.map((area) => [
        area,
        new ServiceHistory(
          // Client lateness can explain high latency, but not a failure.
          ofArea(area).filter((each) => each.outcome !== 'ok' || !isLate(each)),
          thresholds,
        ),
      ]),
    ),
    writes: writesOf(served),
    writesOf: new Map(used.map((area) => [area, writesOf(ofArea(area))])),
    sent: new Map<Area | 'all', ReturnType<typeof sentWrites>>([
      ['all', sentWrites(tried)],
      ...used.map((area) => [area, sentWrites(ofArea(area))] as const),
    ]),
    stalled,
    disturbed: inOrder([...stalled, ...lateSpans(account.operations)]),
    epochs: increasingEpochs([
      { epoch: epochBefore, fromMs: Number.NEGATIVE_INFINITY },
      ...acks.map(({ epoch, doneMs }) => ({ epoch, fromMs: doneMs })),
      ...taken.map(({ epoch, atMs }) => ({ epoch, fromMs: atMs })),
    ]),
  }
}

function increasingEpochs(observed: MeasurementContext['epochs']): MeasurementContext['epochs'] {
  let highest = Number.NEGATIVE_INFINITY
  return observed
    .toSorted((left, right) => left.fromMs - right.fromMs)
    .filter(({ epoch }) => {
      const rises = epoch > highest
      highest = Math.max(highest, epoch)
      return rises
    })
}

export interface AreaRecovery {
  readonly firstWrite: Timing
  readonly restored: Timing
  /** End of the observation period. */
  readonly horizonMs: number
}

export interface MeasuredIncident {
  readonly cause: Cause
  /** Start of the next fault or operator command, or the end of the load. */
  readonly untilMs: number
  readonly epoch: number
  readonly areas: ReadonlyMap<Area, AreaRecovery>
  readonly firstWrite: Timing
  /** The first write acknowledged in a new epoch; null if there was none. */
  readonly firstAck: AckedWrite | null
  readonly restored: Timing
  readonly gap: Timing
  /** The span of the gap; null if no write was intended. */
  readonly gapSpan: Gap | null
  /** The gap was still in progress when the load ended, so its length is a lower bound. */
  readonly isGapOpen: boolean
}

/** Returns the highest epoch that a controller had taken, or an ack had carried, by `atMs`. */
function epochAt({ epochs }: MeasurementContext, atMs: number): number {
  return epochs[firstAfter(epochs, atMs, ({ fromMs }) => fromMs) - 1]?.epoch ?? 0
}

/** Candidate ends of the observation period (horizons), ascending. Service must recover and stay good until one of them. */
function observationEnds(context: MeasurementContext, scope: IncidentScope): readonly number[] {
  const { causes, endsMs, load } = context
  // Observe at least one window after the last fault of a group, or its effect could be missed.
  const ends = endsMs.filter((at) => at >= scope.lastMs + windowMs)
  const ackedMs = firstWriteOf(context, 'all', scope, load.toMs)?.ack.doneMs ?? scope.t0Ms
  const isMoving = (at: number): boolean => at < ackedMs && isEpochNew(context, scope, at)
  const later = [...ends, ...causes.map((each) => each.t0Ms)].filter(
    (at) => at > scope.t0Ms && at < load.toMs && !isMoving(at),
  )
  return [...new Set([...later, load.toMs])].toSorted((left, right) => left - right)
}

/** Effect of stalls and late clients on a duration: `ms` of added uncertainty, or a reason why it is `unknown`. */
interface Disturbance {
  readonly unknown: string | null
  readonly ms: number
  /** The machine or the WAN stalled, which can cause an outage of any length. */
  readonly hasStall?: boolean
}

/** Makes a disturbed time unknown. Late clients add no more than their lateness, so the lower bound survives them. */
function unlessDisturbed(timing: Timing, { unknown, hasStall }: Disturbance): Timing {
  return unknown === null ? timing : { ...unknownTiming(unknown), lowMs: hasStall === true ? 0 : timing.lowMs }
}

/**
 * Computes how much stalls and late clients affected the measurement of a span.
 * @param latestMs upper bound of the span's end; disturbances that start by then are included
 */
function disturbance(context: MeasurementContext, { fromMs, toMs }: Span, label: string, latestMs = toMs): Disturbance {
  const { stalled, disturbed } = context
  const ms = coveredMs(
    disturbed.filter((each) => each.fromMs <= latestMs),
    { fromMs, toMs: Number.POSITIVE_INFINITY },
  )
  const stalledMs = coveredMs(stalled, { fromMs, toMs })
  const maxMs = maxDisturbedRatio * (toMs - fromMs)
  if (stalledMs <= maxMs && (ms <= maxMs || ms <= lateForMs)) return { unknown: null, ms }
  const seconds = (value: number): string => `${(value / 1000).toFixed(2)} s`
  const advice = stalledMs === 0 ? `: ${reduceLoadHint}` : ''
  const reason = `a stall or delay of the machine, a client or the WAN covered ${seconds(ms)} of the ${seconds(toMs - fromMs)} ${label}${advice}`
  return { unknown: reason, ms, hasStall: stalledMs > 0 }
}

interface IncidentScope extends Pick<Cause, 't0Ms' | 'lastMs'> {
  /** Whether an epoch was started by this incident. */
  readonly isNew: (epoch: number) => boolean
}

/**
 * Determines which epochs belong to an incident. If writes were still acknowledged in the old epoch before a later
 * fault or command, any epoch taken after that one belongs to the later incident.
 */
function incidentScope(context: MeasurementContext, { t0Ms, lastMs }: Cause, epoch: number): IncidentScope {
  const asBefore = firstWriteOf(context, 'all', { t0Ms, lastMs, isNew: (each) => each <= epoch }, context.load.toMs)
  const servedMs = asBefore?.ack.doneMs ?? Number.POSITIVE_INFINITY
  const later = context.causes.filter((each) => each.t0Ms > Math.max(t0Ms, servedMs)).map((each) => each.t0Ms)
  const newest = later.length === 0 ? Number.POSITIVE_INFINITY : epochAt(context, Math.min(...later))
  return { t0Ms, lastMs, isNew: (each) => each > epoch && each <= newest }
}

/** Extends the last observation period to include operations still in flight when the load ended. */
const reaches = ({ load }: MeasurementContext, horizonMs: number): number =>
  horizonMs >= load.toMs ? Number.POSITIVE_INFINITY : horizonMs

function firstWriteOf(
  context: MeasurementContext,
  area: Area | 'all',
  { t0Ms, isNew }: IncidentScope,
  horizonMs: number,
): FirstWrite | null {
  return firstWrite(context.acks.get(area) ?? [], context.sent.get(area) ?? [], {
    t0Ms,
    untilMs: reaches(context, horizonMs),
    isNew,
  })
}

/** Whether an area sent a write after `since` was acked. Only then does its recovery require an ack of its own. */
function hasTried(context: MeasurementContext, area: Area, since: AckedWrite, horizonMs: number): boolean {
  const sent = context.sent.get(area) ?? []
  const later = sent.slice(firstAfter(sent, since.doneMs, ({ sentMs }) => sentMs))
  return later.some(({ intendedMs }) => intendedMs <= horizonMs)
}

interface Recovery {
  readonly timing: Timing
  readonly horizonMs: number
}

/** Inputs for evaluating one client area's recovery within one observation period. */
interface RecoveryQuery {
  readonly context: MeasurementContext
  readonly area: Area
  readonly scope: IncidentScope
  readonly horizonMs: number
}

/** Returns null if writes moved to a new epoch but none of this area's attempts was acknowledged in it. */
function recoveryBy({ context, area, scope, horizonMs }: RecoveryQuery, stretch: HealthyPeriod): Recovery | null {
  const restored = restoredTiming(stretch, scope.t0Ms)
  const anywhere = firstWriteOf(context, 'all', scope, horizonMs)
  if (anywhere === null) return { timing: restored, horizonMs }
  const own = firstWriteOf(context, area, scope, horizonMs)
  if (own !== null) return { timing: laterOf(restored, own.timing), horizonMs }
  return hasTried(context, area, anywhere.ack, horizonMs) ? null : { timing: restored, horizonMs }
}

/** Whether the area's writes were served in a span: one of them was acked by `doneByMs`, or none was sent. */
function areWritesServed({ sent }: MeasurementContext, area: Area, { fromMs, toMs }: Span, doneByMs = toMs): boolean {
  const all = sent.get(area) ?? []
  const at = (ms: number): number => firstAfter(all, ms, ({ sentMs }) => sentMs)
  const inside = all.slice(at(fromMs), at(toMs))
  return inside.length === 0 || inside.some((each) => isAcked(each) && each.doneMs <= doneByMs)
}

/** Returns the recovery if service stayed good for `stableRecoveryMs` within the observation period; otherwise null. */
function settledBy(query: RecoveryQuery, stretch: HealthyPeriod): Recovery | null {
  const { context, area, scope } = query
  const endMs = Math.min(query.horizonMs, stretch.brokenByMs ?? Number.POSITIVE_INFINITY)
  if (stretch.byMs + stableRecoveryMs >= endMs) return null
  const own = firstWriteOf(context, area, scope, stretch.byMs + stableRecoveryMs)
  const recoveredMs = Math.max(stretch.byMs, own?.ack.doneMs ?? stretch.byMs)
  const horizonMs = recoveredMs + stableRecoveryMs
  if (horizonMs >= endMs || !areWritesServed(context, area, { fromMs: recoveredMs, toMs: horizonMs })) return null
  return recoveryBy({ ...query, horizonMs }, stretch)
}

/** Returns the recovery time at the earliest observation cutoff by which service had recovered and stayed healthy. */
function restoredIn(context: MeasurementContext, area: Area, service: ServiceHistory, scope: IncidentScope): Recovery {
  const { t0Ms } = scope
  let hasFullWindow = false
  let isWriteless = false
  for (const horizonMs of observationEnds(context, scope)) {
    // Exclude operations that were in flight when the next incident started.
    const isCause = context.causes.some((each) => each.t0Ms === horizonMs)
    const untilMs = isCause ? service.decidedUntil(t0Ms, horizonMs) : horizonMs
    const { stretches, isShort } = service.analyze(t0Ms, untilMs, isCause || horizonMs >= context.load.toMs)
    hasFullWindow ||= !isShort
    const query = { context, area, scope, horizonMs }
    for (const stretch of stretches) {
      const settled = settledBy(query, stretch)
      if (settled !== null) return settled
      if (stretch.brokenByMs !== null) continue
      // Where writes are rare, windows of reads alone may be good though no write is served.
      const span = { fromMs: stretch.fromMs, toMs: untilMs }
      isWriteless = !areWritesServed(context, area, span, reaches(context, horizonMs))
      const back = isWriteless ? null : recoveryBy(query, stretch)
      if (back !== null) return back
    }
  }
  return {
    timing: ongoingOutageTiming(context, service, t0Ms, { hasFullWindow, isWriteless }),
    horizonMs: context.load.toMs,
  }
}

/** Reports an ongoing outage if errors continued into the last window or writes never resumed; otherwise unknown. */
function ongoingOutageTiming(
  { load }: MeasurementContext,
  service: ServiceHistory,
  t0Ms: number,
  { hasFullWindow, isWriteless }: { readonly hasFullWindow: boolean; readonly isWriteless: boolean },
): Timing {
  const lastBadMs = service.lastBadMs(t0Ms, load.toMs)
  if (!hasFullWindow || lastBadMs === null || (load.toMs - lastBadMs > windowMs && !isWriteless))
    return unknownTiming(
      'too few operations before the load ended (a 3 s window with at least 5 operations is required)',
    )
  return unrecoveredTiming(lastBadMs - t0Ms)
}

/** Describes the uncollected operations that were scheduled in `span`; null if there are none. */
function missingIn(context: MeasurementContext, span: Span, area?: Area): string | null {
  const holes = collectionGapsIn(context.account, span, area)
  return holes.length === 0 ? null : describeMissingOperations(context.account, holes)
}

/**
 * Adjusts a write gap for measurement problems. An uncollected earlier write may have been acked during the gap, and a
 * stall may account for part of it.
 */
function gapWithUncertainty(context: MeasurementContext, { fromMs, toMs }: Gap, timing: Timing, area?: Area): Timing {
  const missing = missingIn(context, { fromMs: fromMs - context.timeoutMs, toMs }, area)
  if (missing !== null) return unknownTiming(missing)
  const disturbed = disturbance(context, { fromMs, toMs }, 'of a gap')
  return unlessDisturbed(widenLowerBound(timing, disturbed.ms), disturbed)
}

export function gapTiming(context: MeasurementContext, gap: Gap | null, span: Span): Timing {
  return gap === null ? timingWithoutWrites(missingIn(context, span)) : gapWithUncertainty(context, gap, gap.timing)
}

/**
 * Returns the time to the first ack in a new epoch or, if the epoch did not change, the longest write gap.
 * `isMoved` is true if a new epoch exists, even without an ack in this area. `byMs` is the delay that stalls and late
 * clients may have added.
 */
function firstWriteTiming(
  context: MeasurementContext,
  { fromMs: t0Ms, toMs: reachMs }: Span,
  observed: {
    readonly found: FirstWrite | null
    readonly gap: Gap | null
    readonly isMoved: boolean
    readonly byMs: number
  },
  area?: Area,
): Timing {
  const { found, gap, isMoved, byMs } = observed
  if (found !== null) {
    const missing = missingIn(context, { fromMs: t0Ms, toMs: found.ack.doneMs }, area)
    return missing === null ? widenLowerBound(found.timing, byMs) : unknownTiming(missing)
  }
  if (gap === null) return timingWithoutWrites(missingIn(context, { fromMs: t0Ms, toMs: reachMs }, area))
  return gapWithUncertainty(
    context,
    gap,
    isMoved || gap.open ? unrecoveredTiming(gap.timing.ms ?? 0) : gap.timing,
    area,
  )
}

/** Whether this incident started a new epoch by `untilMs`. */
function isEpochNew({ epochs }: MeasurementContext, { t0Ms, isNew }: IncidentScope, untilMs: number): boolean {
  return epochs.some((each) => isNew(each.epoch) && each.fromMs > t0Ms && each.fromMs <= untilMs)
}

/** Makes a recovery time unknown if operations from its observation period were not collected. */
function requireCompleteData(context: MeasurementContext, back: Recovery, area: Area, t0Ms: number): Recovery {
  const missing = missingIn(context, { fromMs: t0Ms, toMs: back.horizonMs }, area)
  return missing === null ? back : { timing: unknownTiming(missing), horizonMs: context.load.toMs }
}

export function measureIncident(context: MeasurementContext, cause: Cause): MeasuredIncident {
  const { t0Ms } = cause
  const { load } = context
  const epoch = epochAt(context, t0Ms)
  const scope = incidentScope(context, cause, epoch)
  const untilMs = context.causes.find((each) => each.t0Ms > t0Ms)?.t0Ms ?? load.toMs
  const back = new Map(
    [...context.services].map(([area, service]) => [
      area,
      requireCompleteData(context, restoredIn(context, area, service, scope), area, t0Ms),
    ]),
  )
  const reachMs = Math.max(t0Ms, ...[...back.values()].map(({ horizonMs }) => horizonMs))
  const span = { fromMs: t0Ms, toMs: reachMs }
  const gap = longestGap(context.writes, t0Ms, reachMs, reachMs >= load.toMs)
  const found = firstWriteOf(context, 'all', scope, reachMs)
  const worst = worstOf([...back.values()].map(({ timing }) => timing)) ?? unknownTiming('there was no load')
  const endMs = t0Ms + (worst.ms ?? load.toMs - t0Ms)
  const latestMs = worst.ms === null ? load.toMs : t0Ms + worst.highMs
  const until = worst.ms === null ? 'until the load ended' : 'until service was back'
  const disturbed =
    worst.unknown === null
      ? disturbance(context, { fromMs: t0Ms, toMs: endMs }, until, latestMs)
      : { unknown: null, ms: 0 }
  const byMs = disturbed.ms
  const sure = (timing: Timing): Timing => unlessDisturbed(timing, disturbed)
  const restored = (timing: Timing): Timing => sure(widenBounds(timing, byMs))
  const perArea = [...back].map(([area, { timing, horizonMs }]): readonly [Area, AreaRecovery] => {
    const own = {
      found: firstWriteOf(context, area, scope, reachMs),
      gap: longestGap(context.writesOf.get(area) ?? writesOf([]), t0Ms, reachMs, reachMs >= load.toMs),
      isMoved: found !== null,
      byMs,
    }
    const first = firstWriteTiming(context, span, own, area)
    return [area, { firstWrite: sure(first), restored: restored(timing), horizonMs }]
  })
  const isMoved = isEpochNew(context, scope, reachMs)
  return {
    cause,
    untilMs,
    epoch,
    areas: new Map(perArea),
    firstWrite: sure(firstWriteTiming(context, span, { found, gap, isMoved, byMs })),
    firstAck: found?.ack ?? null,
    restored: restored(worst),
    gap: sure(gapTiming(context, gap, span)),
    gapSpan: gap,
    isGapOpen: gap?.open === true,
  }
}
