// Stage 4: widens the bounds of the plain metrics, or makes them unknown, where the measurement itself was impaired.
import type { StoreLoss } from '#schema/journal/journal.ts'
import type { Area } from '#schema/topology/sites.ts'
import type { Span } from '#schema/nanoseconds.ts'
import { expectsFinalOutage } from '#schema/runbook/runbook-steps.ts'
import { countOrLowerBound, type MeasuredCount } from '#schema/journal/counts.ts'
import { formatMs } from '#schema/values.ts'
import { policy } from '../../policy.ts'
import { type Timing, unknownTiming, widenLowerBound, worstOf } from '../timing.ts'
import { missingIn } from '../history/collection.ts'
import { whyCheckIsBlind } from '../history/downtime.ts'
import type { History } from '../history/history.ts'
import type { MeasurementContext } from '../incidents/context.ts'
import type { Isolation } from '../incidents/isolation.ts'
import { countedAreas, mapAreas, type ObservedArea } from '../incidents/recovery.ts'
import type { LossReport } from '../metrics/loss.ts'
import { gapTime, type PlainIncident, type PlainMetrics, type PlainTime } from '../metrics/metrics.ts'
import type { DrillRecord } from '../record.ts'
import { coveredMs } from '../span.ts'
import { type CutOff, findCutOff } from './cut-off.ts'
import { type DrillTime, findDrillTime, systemTime } from './own-time.ts'
import { reduceLoadHint, Starvation } from './starvation.ts'

export interface MeasuredIncident extends Omit<PlainIncident, 'areas' | 'firstWrite'>, DrillTime {
  readonly areas: ReadonlyMap<Area, ObservedArea & { readonly firstWrite: Timing }>
  readonly firstWrite: Timing
  readonly restored: Timing
  readonly gap: Timing
  readonly failed: MeasuredCount
  readonly cutOff: CutOff
  /** True if stalls and late clients can explain the outage. */
  readonly mayBeOurs: boolean
}

/** An isolation that was healed while the load ran. */
export interface RegionReturn extends Pick<Isolation, 'area' | 'healMs' | 'afterHeal'> {
  readonly faultId: string
  /** The drill did not wait for the area, so the lack of a return is no defect. */
  readonly isUnawaited: boolean
}

export interface StoreLossMetrics extends StoreLoss {
  readonly atLeast: number
  readonly unknown: string | null
}

export interface DrillMetrics extends Omit<PlainMetrics, 'incidents'> {
  readonly incidents: readonly MeasuredIncident[]
  readonly returns: readonly RegionReturn[]
  readonly gap: Timing
  /** By store name, starting with the source of truth. */
  readonly stores: Readonly<Record<string, StoreLossMetrics>>
  readonly starvation: Starvation
}

/** The effect of stalls and late clients on a duration. */
interface Disturbance {
  readonly ms: number
  /** The machine or the WAN stalled for so long that it could have caused an outage of any length. */
  readonly hasStall: boolean
  /** True if the machine itself stalled for that long, so that the outage may not have happened at all. */
  readonly wasBlind: boolean
}

const undisturbed: Disturbance = { ms: 0, hasStall: false, wasBlind: false }

/** @param latestMs upper bound of the span's end; disturbances that start by then are included */
function disturbance({ stalled, disturbed }: MeasurementContext, span: Span, latestMs = span.toMs): Disturbance {
  const begun = disturbed.filter(({ fromMs }) => fromMs <= latestMs)
  const areLong = (stalls: readonly Span[]) =>
    coveredMs(stalls, span) > policy.maxStalledRatio * (span.toMs - span.fromMs)
  return {
    ms: coveredMs(begun, { ...span, toMs: Infinity }),
    hasStall: areLong(stalled),
    wasBlind: areLong(stalled.filter(({ part }) => part === 'machine')),
  }
}

/**
 * Reduces a timing's lower bound by the length of the disturbance. If there was a long stall and the outage never
 * ended, the timing becomes unknown, because the stall may have caused the outage.
 */
function allowFor({ ms, hasStall, wasBlind }: Disturbance, timing: Timing): Timing {
  if (ms === 0 || timing.unknown !== null) return timing
  if (wasBlind) return unknownTiming(`this machine was asleep or offline for up to ${formatMs(ms)} of that time`)
  const doubt = `a load client or the WAN was delayed by ${formatMs(ms)}: ${reduceLoadHint}`
  if (hasStall && timing.ms === null) return unknownTiming(doubt)
  return { ...widenLowerBound(timing, hasStall ? timing.lowMs : ms), doubt: timing.doubt ?? doubt }
}

/**
 * Adjusts a time for uncollected operations, stalls and late clients.
 * @param ofIncident the disturbance that applies to the time until an ack; for a gap, it is computed from the gap's own
 * span
 */
function adjust(context: MeasurementContext, time: PlainTime, ofIncident: Disturbance, area?: Area): Timing {
  const { basis, timing, toMs } = time
  // An uncollected earlier write may have been acked during a gap.
  const fromMs = time.fromMs - (basis === 'gap' ? context.record.runbook.load.timeout : 0)
  const missing = missingIn(context.account, { fromMs, toMs }, area)
  if (missing !== null) return unknownTiming(missing)
  return allowFor(basis === 'gap' ? disturbance(context, time) : ofIncident, timing)
}

/** Extends the upper bound to the end of the load's last pause, during which service may have gone down again. */
function beyondPauses({ pauses }: MeasurementContext, timing: Timing, observed: Span, area: Area): Timing {
  const [last] = pauses
    .filter((pause) => (pause.area ?? area) === area && pause.fromMs < observed.toMs)
    .toSorted((left, right) => right.toMs - left.toMs)
  if (last === undefined || last.toMs - observed.fromMs <= timing.highMs) return timing
  return { ...timing, highMs: last.toMs - observed.fromMs, doubt: `the load paused: ${last.reason}` }
}

/**
 * Marks a timing as unverified if no reliable final read exists. The writes that ended the outage may then have been
 * lost, in which case the real outage was longer.
 */
function unlessUnverified(context: MeasurementContext, timing: Timing): Timing {
  const { lost, lossDoubt, stack, causes } = context
  if (stack.isAvailabilityOnly) return timing
  const doubt = lossDoubt ?? (lost === null ? 'there was no final read to show which acked writes survived' : null)
  if (doubt === null || stack.stores[0]?.isDurable || causes.length === 0 || timing.ms === null) return timing
  return { ...timing, unverified: doubt }
}

function adjustIncident(context: MeasurementContext, incident: PlainIncident): MeasuredIncident {
  const { load, account, thresholds, stack } = context
  const { cause, areas, horizonMs, untilMs, firstAck, gapSpan, failures } = incident
  const { t0Ms } = cause
  const complete = ({ missing, restored }: ObservedArea): Timing =>
    missing === null ? restored : unknownTiming(missing)
  const worst = worstOf(countedAreas(areas).map(complete)) ?? unknownTiming('there was no load')
  const endMs = t0Ms + (worst.ms ?? load.toMs - t0Ms)
  const latestMs = worst.ms === null ? load.toMs : t0Ms + worst.highMs
  const disturbed = worst.unknown === null ? disturbance(context, { fromMs: t0Ms, toMs: endMs }, latestMs) : undisturbed
  const hasNewEpoch = stack.hasEpochs && firstAck !== null
  const fault = context.record.faults.find(({ firstNs }) => BigInt(firstNs) === cause.t0Ns)
  const blindness = fault === undefined ? null : whyCheckIsBlind(context, fault, worst.ms)
  const sure = (timing: Timing): Timing => {
    if (blindness !== null) return unknownTiming(blindness)
    return hasNewEpoch ? timing : unlessUnverified(context, timing)
  }
  const widen = (timing: Timing): Timing => allowFor(disturbed, { ...timing, highMs: timing.highMs + disturbed.ms })
  const measured = mapAreas(areas, (recovery, area) => ({
    ...recovery,
    firstWrite: sure(adjust(context, recovery.firstWrite, disturbed, area)),
    restored: sure(beyondPauses(context, widen(complete(recovery)), { fromMs: t0Ms, toMs: recovery.horizonMs }, area)),
  }))
  const restored = sure(widen(worst))
  const latest = Math.max(restored.highMs, ...countedAreas(measured).map((recovery) => recovery.restored.highMs))
  const missing = missingIn(account, { fromMs: t0Ms - thresholds.p99Ms, toMs: untilMs })
  return {
    ...incident,
    areas: measured,
    firstWrite: sure(adjust(context, incident.firstWrite, disturbed)),
    restored: { ...restored, highMs: latest },
    gap: sure(adjust(context, gapTime(gapSpan, { fromMs: t0Ms, toMs: horizonMs }), undisturbed)),
    mayBeOurs: disturbed.ms > restored.lowMs,
    failed: countOrLowerBound(missing, failures.length),
    cutOff: findCutOff(context, incident, worst),
    ...findDrillTime(context, cause, worst),
  }
}

const mayEndInOutage = ({ interruption, runbook }: DrillRecord): boolean =>
  interruption !== null || expectsFinalOutage(runbook)

/**
 * The returns of the isolated areas. Omits external faults, which no objective judges, and blackouts, in which the
 * return is the incident's own recovery.
 */
function returnsOf(context: MeasurementContext): readonly RegionReturn[] {
  const { isolations, load, record } = context
  return isolations.flatMap(({ area, fault, healMs, isBlackout, eventual: { afterHeal, isSuperseded } }) => {
    if (healMs >= load.toMs || fault.outside || isBlackout) return []
    // A disturbance can only delay the return, so the upper bound remains valid.
    const disturbed = disturbance(context, { fromMs: healMs, toMs: healMs + afterHeal.lowMs })
    const lowered = widenLowerBound(afterHeal, disturbed.hasStall ? afterHeal.lowMs : disturbed.ms)
    const observed = { fromMs: healMs, toMs: healMs + afterHeal.highMs + policy.stableRecoveryMs }
    const timing = beyondPauses(context, lowered, observed, area)
    const isUnawaited = isSuperseded || (afterHeal.ms === null && mayEndInOutage(record))
    return { area, faultId: fault.id, healMs, afterHeal: timing, isUnawaited }
  })
}

/**
 * The return of each area after a blackout, in which all of several regions were down. Empty if the runbook sets `rto`
 * but not `region-return`, because the default limit would judge the same recovery twice.
 */
function returnsFromBlackout({ record }: MeasurementContext, incident: MeasuredIncident): readonly RegionReturn[] {
  const { objectives, topology } = record.runbook
  const { cause, areas, heldMs, cutOff } = incident
  const isLeftToRto = objectives.rto !== undefined && objectives['region-return'] === undefined
  if (heldMs === 0 || topology.regions.length === 1 || isLeftToRto) return []
  return [...areas].map(([area, { restored }]) => ({
    area,
    faultId: cause.id,
    healMs: cause.t0Ms + heldMs,
    afterHeal: systemTime(restored, incident),
    isUnawaited: cutOff.restored !== null || (restored.ms === null && mayEndInOutage(record)),
  }))
}

/** @param loss the store's total loss, or the part of one incident */
export function adjustLoss(history: History, { unread }: LossReport, loss: StoreLoss): StoreLossMetrics {
  const doubt = history.missing ?? history.lossDoubt ?? null
  const { count, atLeast, unknown } = countOrLowerBound(doubt, loss.lostCount, unread ?? 'no write was acked')
  return count === null ? { lostCount: null, windowMs: null, atLeast, unknown } : { ...loss, atLeast, unknown }
}

export function addUncertainty(plain: PlainMetrics): DrillMetrics {
  const { context, incidents, gapSpan, losses } = plain
  const measured = incidents.map((incident) => adjustIncident(context, incident))
  return {
    ...plain,
    incidents: measured,
    returns: [...returnsOf(context), ...measured.flatMap((incident) => returnsFromBlackout(context, incident))],
    gap: unlessUnverified(context, adjust(context, gapTime(gapSpan, context.load), undisturbed)),
    stores: Object.fromEntries(losses.map((loss) => [loss.name, adjustLoss(context, loss, loss.loss)])),
    starvation: new Starvation(context.record),
  }
}
