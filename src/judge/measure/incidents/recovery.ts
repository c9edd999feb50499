// Follows an incident until service has recovered in each client area.
import type { Area } from '#schema/topology/sites.ts'
import type { Span } from '#schema/nanoseconds.ts'
import { policy } from '../../policy.ts'
import { laterOf, lengthOf, measuredTiming, type Timing, unknownTiming, unrecoveredTiming } from '../timing.ts'
import { missingIn } from '../history/collection.ts'
import { type AckedWrite, isAcked, isBadOperation, outcomeTimeMs } from '../history/operations.ts'
import { findFrom, findLastBefore, firstAfter } from '../sorted.ts'
import type { Cause } from './causes.ts'
import type { MeasurementContext } from './context.ts'
import { firstWrite, type FirstWrite, incidentScope, type IncidentScope } from './first-write.ts'
import { type Isolation, isolationIn } from './isolation.ts'
import { type HealthyPeriod, restoredTiming, type AvailabilitySeries } from './windows.ts'
import { awaitEveryGroup } from './stuck-clients.ts'
import { inFlightDuring } from '../history/in-flight.ts'

/** Candidate ends of the observation period (horizons), ascending. Service must recover and stay good until one of them. */
function observationEnds(context: MeasurementContext, scope: IncidentScope): readonly number[] {
  const { causes, endsMs, load } = context
  // Observe at least one window after the last fault of a group, or its effect could be missed.
  const ends = endsMs.filter((at) => at >= scope.lastMs + policy.windowMs)
  const ackedMs = firstWriteOf(context, scope, load.toMs)?.ack.doneMs ?? scope.t0Ms
  const isMoving = (at: number): boolean => at < ackedMs && scope.changedMs <= at
  const later = [...ends, ...causes.map((cause) => cause.t0Ms)].filter(
    (at) => at > scope.t0Ms && at < load.toMs && !isMoving(at),
  )
  return [...new Set([...later, load.toMs])].toSorted((left, right) => left - right)
}

/** Extends the last observation period to include operations still in flight when the load ended. */
const reaches = ({ load }: MeasurementContext, horizonMs: number): number =>
  horizonMs >= load.toMs ? Number.POSITIVE_INFINITY : horizonMs

export function firstWriteOf(
  context: MeasurementContext,
  scope: IncidentScope,
  horizonMs: number,
  area?: Area,
): FirstWrite | null {
  if (scope.changedMs === Infinity) return null
  return firstWrite(context.writes(area), scope, reaches(context, horizonMs))
}

/**
 * Whether an area sent a write after `since` was acked. If so, the area has recovered only once one of its own writes
 * is acked.
 */
function hasTried(context: MeasurementContext, area: Area, since: AckedWrite, horizonMs: number): boolean {
  const { sent } = context.writes(area)
  const first = firstAfter(sent, since.doneMs, ({ sentMs }) => sentMs)
  return findFrom(sent, first, ({ intendedMs }) => intendedMs <= horizonMs) !== undefined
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

/** Narrows the start of a healthy period with the probe writes in its first window. */
function refineWithProbes({ context, area, horizonMs }: RecoveryQuery, stretch: HealthyPeriod): HealthyPeriod {
  const { p99Ms } = context.thresholds
  const probes = inFlightDuring(context.probes, { fromMs: stretch.fromMs, toMs: stretch.fromMs + policy.windowMs })
    .filter(({ intendedMs }) => intendedMs > stretch.fromMs && intendedMs < stretch.fromMs + policy.windowMs)
    .filter((probe) => probe.area === area && outcomeTimeMs(probe, p99Ms) < horizonMs)
  const badMs = probes.filter((probe) => isBadOperation(probe, p99Ms)).map(({ intendedMs }) => intendedMs)
  const fromMs = Math.max(stretch.fromMs, ...badMs)
  // Probes that never failed do not show when reads recovered.
  const scheduledCount = firstAfter(context.probes, fromMs, ({ intendedMs }) => intendedMs)
  const previous = findLastBefore(context.probes, scheduledCount, (probe) => probe.area === area)
  if (previous === undefined || !isBadOperation(previous, p99Ms)) return stretch
  const { series } = context.availability.get(area)!
  const nextMs = series.operations[series.indexAt(fromMs, true)]?.startedMs ?? horizonMs
  const byMs = Math.min(nextMs, ...probes.map(({ intendedMs }) => intendedMs).filter((atMs) => atMs > fromMs))
  return { ...stretch, fromMs, byMs, undisturbed: stretch.undisturbed && badMs.length === 0 }
}

/** Returns null if another area had a first write, but none of this area's later attempts was acknowledged. */
function recoveryBy(query: RecoveryQuery, stretch: HealthyPeriod): Recovery | null {
  const { context, area, scope, horizonMs } = query
  const restored = restoredTiming(refineWithProbes(query, stretch), scope.t0Ms)
  const anywhere = firstWriteOf(context, scope, horizonMs)
  if (anywhere === null) return { timing: restored, horizonMs }
  const own = firstWriteOf(context, scope, horizonMs, area)
  if (own !== null) return { timing: laterOf(restored, own.timing), horizonMs }
  return hasTried(context, area, anywhere.ack, horizonMs) ? null : { timing: restored, horizonMs }
}

/** Whether the area's writes were served in a span: one of them was acked by `doneByMs`, or none was sent. */
function areWritesServed({ writes }: MeasurementContext, area: Area, { fromMs, toMs }: Span, doneByMs = toMs): boolean {
  const all = writes(area).sent
  const at = (ms: number): number => firstAfter(all, ms, ({ sentMs }) => sentMs)
  const inside = all.slice(at(fromMs), at(toMs))
  return inside.length === 0 || inside.some((operation) => isAcked(operation) && operation.doneMs <= doneByMs)
}

/** Returns the recovery if service stayed good for `stableRecoveryMs` within the observation period; otherwise null. */
function settledBy(query: RecoveryQuery, stretch: HealthyPeriod): Recovery | null {
  const { context, area, scope } = query
  const endMs = Math.min(query.horizonMs, stretch.brokenByMs ?? Number.POSITIVE_INFINITY)
  if (stretch.byMs + policy.stableRecoveryMs >= endMs) return null
  const own = firstWriteOf(context, scope, stretch.byMs + policy.stableRecoveryMs, area)
  const recoveredMs = Math.max(stretch.byMs, own?.ack.doneMs ?? stretch.byMs)
  const horizonMs = Math.max(recoveredMs + policy.stableRecoveryMs, scope.lastMs)
  if (horizonMs >= endMs || !areWritesServed(context, area, { fromMs: recoveredMs, toMs: horizonMs })) return null
  return recoveryBy({ ...query, horizonMs }, stretch)
}

/** Returns the recovery time at the earliest observation cutoff by which service had recovered and stayed healthy. */
function restoredIn(
  context: MeasurementContext,
  area: Area,
  series: AvailabilitySeries,
  scope: IncidentScope,
): Recovery {
  const { t0Ms } = scope
  let hasFullWindow = false
  let isWriteless = false
  for (const horizonMs of observationEnds(context, scope)) {
    // Exclude operations that were in flight when the next incident started.
    const isCause = context.causes.some((cause) => cause.t0Ms === horizonMs)
    const untilMs = isCause ? series.decidedUntil(t0Ms, horizonMs) : horizonMs
    const { stretches, isShort } = series.analyze(t0Ms, untilMs)
    hasFullWindow ||= !isShort
    const query = { context, area, scope, horizonMs }
    for (const stretch of stretches) {
      const settled = settledBy(query, stretch)
      if (settled !== null) return settled
      if (stretch.brokenByMs !== null) continue
      // If writes are rare, a window may meet the thresholds with reads alone, although no write succeeds.
      const span = { fromMs: stretch.fromMs, toMs: untilMs }
      isWriteless = !areWritesServed(context, area, span, reaches(context, horizonMs))
      const back = isWriteless ? null : recoveryBy(query, stretch)
      if (back !== null) return back
    }
  }
  return {
    timing: ongoingOutageTiming(context, series, t0Ms, { hasFullWindow, isWriteless }),
    horizonMs: context.load.toMs,
  }
}

/** Reports an ongoing outage if errors continued into the last window or writes never resumed; otherwise unknown. */
function ongoingOutageTiming(
  { load }: MeasurementContext,
  series: AvailabilitySeries,
  t0Ms: number,
  { hasFullWindow, isWriteless }: { readonly hasFullWindow: boolean; readonly isWriteless: boolean },
): Timing {
  const lastBadMs = series.lastBadMs(t0Ms, load.toMs)
  if (!hasFullWindow || lastBadMs === null || (load.toMs - lastBadMs > policy.windowMs && !isWriteless))
    return unknownTiming(
      `too few operations before the load ended (a ${policy.windowMs / 1000} s window with at least ${policy.minWindowOperations} operations is required)`,
    )
  return unrecoveredTiming(lastBadMs - t0Ms)
}

/**
 * Corrects a recovery time that includes the outage of a later fault or command. This happens if the later cause
 * follows too soon for a whole healthy window to fit in between.
 * @param whole the uncorrected recovery, as measured by the sliding windows
 */
function withoutLaterOutages(context: MeasurementContext, area: Area, scope: IncidentScope, whole: Recovery): Recovery {
  const { t0Ms } = scope
  const { series } = context.availability.get(area)!
  const { p99Ms } = context.thresholds
  const { acks, sent } = context.writes(area)
  const backMs = t0Ms + lengthOf(whole.timing)
  for (const next of context.causes.filter((cause) => cause.t0Ms > t0Ms)) {
    const untilMs = series.decidedUntil(t0Ms, next.t0Ms)
    if (backMs === t0Ms || backMs < untilMs) break
    const seen = [
      ...series.within({ fromMs: t0Ms, toMs: untilMs }),
      ...inFlightDuring(context.probes, { fromMs: t0Ms, toMs: untilMs }).filter(
        (probe) => probe.area === area && probe.intendedMs >= t0Ms && probe.intendedMs < untilMs,
      ),
    ]
    const bad = seen.filter(
      (operation) => isBadOperation(operation, p99Ms) && outcomeTimeMs(operation, p99Ms) < next.t0Ms,
    )
    const fromMs = bad.reduce((latest, { intendedMs }) => Math.max(latest, intendedMs), t0Ms)
    const sinceMs = Math.max(fromMs, scope.lastMs)
    const good = series.operations.slice(series.indexAt(sinceMs, true), series.indexAt(untilMs))
    const hasAck = sent.length === 0 || acks.some(({ sentMs, doneMs }) => sentMs > sinceMs && doneMs < next.t0Ms)
    const isServed = good.length > 0 && hasAck && observationEnds(context, scope).includes(next.t0Ms)
    if (bad.length === 0 && isServed)
      return { timing: measuredTiming(0, 0, good[0]!.intendedMs - t0Ms), horizonMs: next.t0Ms }
    // Less than a whole window was healthy, so the errors may only have paused. Keep the uncorrected upper bound.
    if (bad.length === 0 || (isServed && good.length >= policy.minWindowOperations)) {
      const doubt = `${next.id} followed too soon to confirm the recovery; hold for ${policy.windowMs / 1000} s before it`
      const timing = measuredTiming(fromMs - t0Ms, fromMs - t0Ms, whole.timing.highMs)
      return { ...whole, timing: { ...timing, doubt } }
    }
  }
  return whole
}

export interface ObservedArea {
  readonly restored: Timing
  /** End of the observation period. If operations in it are `missing`, it lasts until the load ends. */
  readonly horizonMs: number
  readonly missing: string | null
  /** Not null if the area is excluded from the incident's own metrics. */
  readonly isolation: Isolation | null
}

export interface ObservedIncident {
  readonly cause: Cause
  readonly scope: IncidentScope
  /** Start of the next cause, or the end of the load. */
  readonly untilMs: number
  /** The latest horizon of the areas that are not isolated. */
  readonly horizonMs: number
  readonly areas: ReadonlyMap<Area, ObservedArea>
}

export function countedAreas<Each extends ObservedArea>(areas: ReadonlyMap<Area, Each>): readonly Each[] {
  return [...areas.values()].filter(({ isolation }) => isolation === null)
}

export function observeIncident(context: MeasurementContext, cause: Cause): ObservedIncident {
  const { t0Ms } = cause
  const { load, account, isolations, causes } = context
  const scope = incidentScope(context, cause)
  const observed = mapAreas(context.availability, ({ series, runs }, area) => {
    const recovery = withoutLaterOutages(context, area, scope, restoredIn(context, area, series, scope))
    const restored = awaitEveryGroup(recovery.timing, runs, t0Ms)
    const horizonMs = restored.ms === null ? load.toMs : recovery.horizonMs
    const span = { fromMs: t0Ms, toMs: horizonMs }
    const [missing, isolation] = [missingIn(account, span, area), isolationIn(isolations, area, span)]
    return { restored, horizonMs: missing === null ? horizonMs : load.toMs, missing, isolation }
  })
  const areas: ObservedIncident['areas'] =
    countedAreas(observed).length > 0 ? observed : mapAreas(observed, (recovery) => ({ ...recovery, isolation: null }))
  const untilMs = Math.min(causes.find((candidate) => candidate.t0Ms > t0Ms)?.t0Ms ?? Infinity, load.toMs)
  const horizonMs = Math.max(t0Ms, ...countedAreas(areas).map((recovery) => recovery.horizonMs))
  return { cause, scope, untilMs, horizonMs, areas }
}

export function mapAreas<From, To>(
  areas: ReadonlyMap<Area, From>,
  convert: (value: From, area: Area) => To,
): ReadonlyMap<Area, To> {
  return new Map([...areas].map(([area, value]) => [area, convert(value, area)]))
}
