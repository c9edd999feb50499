// Detects breakdowns: outages that do not start with a fault injection or an operator command.
import type { FaultRecord, IncidentCause } from '#schema/journal/journal.ts'
import type { Area } from '#schema/topology/sites.ts'
import { isWithin, type Span } from '#schema/nanoseconds.ts'
import { policy } from '../../policy.ts'
import { type ClientOperation, isBadOperation, isInstantError, outcomeTimeMs } from '../history/operations.ts'
import { inFlightDuring } from '../history/in-flight.ts'
import { firstAbove, runningMaximum } from '../sorted.ts'
import { type FaultEnd, faultEnds, type FaultSpan, faultSpans } from '../history/fault-spans.ts'
import { type Cause, observedCause } from './causes.ts'
import type { MeasurementContext } from './context.ts'
import { type ObservedIncident, observeIncident } from './recovery.ts'
import { requestOf } from './series.ts'
import { AvailabilitySeries, type Thresholds } from './windows.ts'

interface Breakdown {
  readonly area: Area
  readonly fromMs: number
  readonly toMs: number
  /** The service had been down since the load started. */
  readonly isFromStart: boolean
}

/** A period between the recovery from one incident and the start of the next. */
interface QuietPeriod {
  readonly fromMs: number
  readonly toMs: number
  readonly isFirst: boolean
  readonly isLast: boolean
}

function quietPeriods(
  context: MeasurementContext,
  incidents: readonly ObservedIncident[],
  area: Area,
): readonly QuietPeriod[] {
  const { load } = context
  const begins = incidents.map(({ cause, areas }) => {
    const own = areas.get(area)
    return { fromMs: cause.t0Ms, toMs: Math.min(own?.horizonMs ?? load.toMs, own?.isolation?.toMs ?? load.toMs) }
  })
  const firstMs = begins[0]?.fromMs ?? load.toMs
  const zones: QuietPeriod[] = [{ fromMs: load.fromMs, toMs: firstMs, isFirst: true, isLast: begins.length === 0 }]
  for (const [index, { toMs }] of begins.entries()) {
    const nextMs = begins[index + 1]?.fromMs ?? load.toMs
    if (toMs < nextMs)
      zones.push({ fromMs: toMs, toMs: nextMs, isFirst: false, isLast: begins[index + 1] === undefined })
  }
  return zones
}

/**
 * The operations in a period, except those still in flight when the next incident starts, which count toward that
 * incident.
 */
function operationsInPeriod(
  { availability, thresholds, isCounted }: MeasurementContext,
  area: Area,
  { fromMs, toMs, isLast }: QuietPeriod,
): readonly ClientOperation[] {
  const operations = availability.get(area)?.series.within({ fromMs, toMs }) ?? []
  return operations.filter(
    (operation) => isCounted(operation) && (isLast || outcomeTimeMs(operation, thresholds.p99Ms) < toMs),
  )
}

function breakdownsIn(context: MeasurementContext, area: Area, zone: QuietPeriod): readonly Breakdown[] {
  const series = new AvailabilitySeries(operationsInPeriod(context, area, zone), context.thresholds)
  const periods = series.badPeriods(zone.fromMs, zone.toMs, zone.isFirst ? zone.fromMs + policy.warmUpMs : -Infinity)
  return periods
    .filter(({ fromMs, toMs }) => series.isOutage(fromMs, toMs))
    .map(({ fromMs, toMs, isFromStart }) => ({ area, fromMs, toMs, isFromStart: zone.isFirst && isFromStart }))
}

/** Faults and heals that could explain a breakdown. */
export interface CandidateCauses {
  /** The ends of all faults, including background faults, because recovery from any fault can disrupt service. */
  readonly ends: readonly FaultEnd[]
  /** Active periods of non-background faults, sorted by start time. */
  readonly inForce: readonly FaultSpan[]
  readonly originNs: bigint
}

/** Finds the most recent heal whose recovery period covers `atMs`, and the most recent fault active at that time. */
function suspectAt(atMs: number, { ends, inForce }: CandidateCauses) {
  const end = ends.findLast((candidate) => atMs >= candidate.fromMs && atMs <= candidate.toMs + policy.stableRecoveryMs)
  return { end, during: inForce.findLast((span) => atMs >= span.fromMs && atMs <= span.toMs) }
}

/** Returns the operations that overlap none of `spans`, which must be sorted by start time. */
function undisturbed(operations: readonly ClientOperation[], spans: readonly Span[]): readonly ClientOperation[] {
  const begins = spans.map(({ fromMs }) => fromMs)
  const ends = runningMaximum(spans.map(({ toMs }) => toMs))
  return operations.filter(({ intendedMs, doneMs }) => {
    const endMs = ends[firstAbove(begins, doneMs) - 1]
    return endMs === undefined || endMs < intendedMs
  })
}

/** Whether a client area is still in an outage when the load ends. */
export function endsInOutage({ availability, load }: MeasurementContext, area: Area): boolean {
  const series = availability.get(area)?.series
  if (series === undefined) return false
  const bad = series
    .bad()
    .filter(({ intendedMs }) => intendedMs >= load.toMs - policy.maxOutagePauseMs && intendedMs <= load.toMs)
  return series.isOutage(bad[0]?.intendedMs ?? load.toMs, bad.at(-1)?.intendedMs ?? load.toMs)
}

/**
 * Whether an area kept getting instant errors in the span, after each kind of its requests had succeeded in it. A slow
 * start cannot explain those.
 */
export function failsAfterServing({ availability, isCounted }: MeasurementContext, span: Span): boolean {
  return [...availability.values()].some(({ series }) => {
    const operations = series.within(span).filter(isCounted)
    const firstSuccessesMs = [...Map.groupBy(operations, requestOf).values()].map(
      (own) => own.find(({ outcome }) => outcome === 'ok')?.doneMs ?? Infinity,
    )
    const servedMs = Math.max(...firstSuccessesMs)
    return (
      operations.filter((operation) => operation.sentMs > servedMs && isInstantError(operation)).length >=
      policy.minFailures
    )
  })
}

/** Whether most failed or slow operations in the span are explained, leaving too few in any area for an outage. */
export function isOutageExplained(
  { availability, isCounted }: MeasurementContext,
  span: Span,
  isExplained: (operation: ClientOperation) => boolean,
): boolean {
  const bad = [...availability.values()]
    .flatMap(({ series }) => inFlightDuring(series.bad(), span))
    .filter((operation) => isWithin(operation.intendedMs, span) && isCounted(operation))
  const unexplained = bad.filter((operation) => !isExplained(operation))
  const isNoise = (rest: readonly ClientOperation[]): boolean =>
    rest.filter(({ outcome }) => outcome !== 'ok').length < policy.minFailures &&
    (rest.at(-1)?.intendedMs ?? 0) - (rest[0]?.intendedMs ?? 0) < policy.windowMs
  return (
    unexplained.length < bad.length / 2 && [...Map.groupBy(unexplained, ({ area }) => area).values()].every(isNoise)
  )
}

export interface NoisyArea {
  readonly areas: readonly Area[]
  /** The operations that failed or were slow. */
  readonly bad: readonly ClientOperation[]
  /** Whether random variation would explain the errors if only the `remaining` operations had failed or been slow. */
  readonly isTolerable: (remaining: readonly ClientOperation[]) => boolean
  readonly all: number
  readonly failed: number
  readonly slow: number
}

/** An area's bad operations outside incidents, faults and heals, without the sporadic ones. */
function quietErrors(context: MeasurementContext, incidents: readonly ObservedIncident[], area: Area) {
  const { record, thresholds } = context
  const suspects = { ends: faultEnds(record), inForce: faultSpans(record, true), originNs: record.originNs }
  return quietPeriods(context, incidents, area).flatMap((zone) =>
    operationsInPeriod(context, area, zone).filter((operation) => {
      if (!isBadOperation(operation, thresholds.p99Ms)) return false
      const { end, during } = suspectAt(operation.intendedMs, suspects)
      return end === undefined && during === undefined
    }),
  )
}

/**
 * Finds errors that do not form an outage, but add up to a violation of the steady-state hypothesis. Tests each client
 * area and then all areas together, both per period between faults, commands and heals, and over the whole load.
 */
export function noisyAreas(context: MeasurementContext, incidents: readonly ObservedIncident[]): readonly NoisyArea[] {
  const { availability, thresholds, disturbed, causes, endsMs, load, isCounted } = context
  const changesMs = [...causes.map(({ t0Ms }) => t0Ms), ...endsMs].sort((left, right) => left - right)
  const whileAvailable = [...availability].map(([area, { series, sporadic }]) => {
    const quiet = new Set(quietErrors(context, incidents, area))
    const own = series.operations.filter((operation, index) => !series.isBad(index) || quiet.has(operation))
    return [...own, ...sporadic].filter(
      (operation) => isCounted(operation) && operation.intendedMs >= load.fromMs + policy.warmUpMs,
    )
  })
  const judge = (operations: readonly ClientOperation[]): readonly NoisyArea[] => {
    const bad = undisturbed(new AvailabilitySeries(operations, thresholds).bad(), disturbed)
    const noise = noiseIn(operations, bad, thresholds)
    if (noise === null) return []
    const isTolerable = (remaining: readonly ClientOperation[]) => noiseIn(operations, remaining, thresholds) === null
    return [{ areas: [...new Set(bad.map(({ area }) => area))], bad, isTolerable, ...noise }]
  }
  const judgePeriods = (operations: readonly ClientOperation[]): readonly NoisyArea[] => {
    const periods = Map.groupBy(operations, ({ intendedMs }) => firstAbove(changesMs, intendedMs))
    const found = [...periods.values()].flatMap(judge)
    return found.length > 0 ? found : judge(operations)
  }
  const found = whileAvailable.flatMap(judgePeriods)
  return found.length > 0 ? found : judgePeriods(whileAvailable.flat())
}

/** Approximate 99.9th percentile of a Poisson count with the given mean. */
const poissonUpperBound = (average: number): number => average + 3 * Math.sqrt(average) + 2

/** Counts failed and slow operations. Returns null if random variation explains them. */
function noiseIn(
  all: readonly ClientOperation[],
  bad: readonly ClientOperation[],
  { successRate }: Thresholds,
): Pick<NoisyArea, 'all' | 'failed' | 'slow'> | null {
  const bursts: number[] = []
  for (const { intendedMs } of bad)
    if (intendedMs - (bursts.at(-1) ?? -Infinity) >= policy.windowMs) bursts.push(intendedMs)
  const failed = bad.filter(({ outcome }) => outcome !== 'ok').length
  const slow = bad.length - failed
  const isNoisy =
    failed > poissonUpperBound((1 - successRate) * all.length) ||
    slow > poissonUpperBound(policy.slowRatio * (all.length - failed))
  return isNoisy && bursts.length >= policy.minNoiseBursts ? { all: all.length, failed, slow } : null
}

function causeOf(
  { isolations }: MeasurementContext,
  fromMs: number,
  areas: ReadonlySet<Area>,
  isFromStart: boolean,
  suspects: CandidateCauses,
): Cause {
  const { originNs } = suspects
  const { end, during } = suspectAt(fromMs, suspects)
  const where = [...areas].join(', ')
  const ofFault = <Kind extends IncidentCause>({ outside }: FaultRecord, kind: Kind): Kind | 'outside' =>
    outside ? 'outside' : kind
  const [kind, id, why] =
    end !== undefined
      ? ([
          ofFault(end.fault, 'heal'),
          `heal-of-${end.fault.id}`,
          `while the fault "${end.fault.id}" was being healed`,
        ] as const)
      : during !== undefined
        ? ([
            ofFault(during.fault, 'during'),
            `during-${during.fault.id}`,
            `while the fault "${during.fault.id}" was active`,
          ] as const)
        : (['unexplained', 'unexplained', 'without a fault or an operator command'] as const)
  // Find the areas that were never served after the heal. Only their isolation ends exactly at the time of the heal.
  const unserved = isolations.filter(
    ({ fault, afterHeal, toMs, healMs }) => fault === end?.fault && afterHeal.ms === null && toMs === healMs,
  )
  if (end !== undefined && areas.isSubsetOf(new Set(unserved.map(({ area }) => area)))) {
    const title = `service stayed down after the fault "${end.fault.id}" was healed (${where})`
    return { ...observedCause(originNs, fromMs, { id, kind, title }), hasStayedDown: true }
  }
  const problem = isFromStart ? 'service was down from the start of the load' : `service went down ${why}`
  return observedCause(originNs, fromMs, { id, kind, title: `${problem} (${where})` })
}

/** Turns breakdowns into incidents, merging those that overlap or that start before recovery from the previous one. */
export function breakdownIncidents(
  context: MeasurementContext,
  incidents: readonly ObservedIncident[],
  suspects: CandidateCauses,
): readonly ObservedIncident[] {
  const all = [...context.availability.keys()]
    .flatMap((area) => quietPeriods(context, incidents, area).flatMap((zone) => breakdownsIn(context, area, zone)))
    .toSorted((left, right) => left.fromMs - right.fromMs)
  const merged: {
    toMs: number
    readonly isFromStart: boolean
    readonly areas: Set<Area>
    readonly incident: ObservedIncident
  }[] = []
  for (const { area, fromMs, toMs, isFromStart } of all) {
    const last = merged.at(-1)
    if (last !== undefined && fromMs <= Math.max(last.toMs, last.incident.horizonMs)) {
      last.toMs = Math.max(last.toMs, toMs)
      last.areas.add(area)
    } else {
      const areas = new Set([area])
      merged.push({
        toMs,
        isFromStart,
        areas,
        incident: observeIncident(context, causeOf(context, fromMs, areas, isFromStart, suspects)),
      })
    }
  }
  // Rebuild the cause now that all affected areas are known. Its start time is unchanged.
  return merged.map(({ incident, areas, isFromStart }) => ({
    ...incident,
    cause: causeOf(context, incident.cause.t0Ms, areas, isFromStart, suspects),
  }))
}
