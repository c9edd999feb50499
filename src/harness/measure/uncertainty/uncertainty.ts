// Stage 4: widens the bounds of the plain metrics, or makes them unknown, where the measurement itself was impaired.
import type { StoreLoss } from '#schema/journal.ts'
import type { Area } from '#schema/sites.ts'
import type { Span } from '#schema/nanoseconds.ts'
import { expectsFinalOutage } from '#schema/runbook-steps.ts'
import { countOrLowerBound, type MeasuredCount } from '#schema/counts.ts'
import { policy } from '#harness/policy.ts'
import { type Timing, unknownTiming, widenBounds, widenLowerBound, worstOf } from '../timing.ts'
import { missingIn } from '../history/collection.ts'
import { whyCheckIsBlind } from '../history/downtime.ts'
import type { History } from '../history/history.ts'
import type { MeasurementContext } from '../incidents/context.ts'
import type { Isolation } from '../incidents/isolation.ts'
import { countedAreas, mapAreas, type ObservedArea } from '../incidents/recovery.ts'
import type { LossReport } from '../metrics/loss.ts'
import { gapTime, type PlainIncident, type PlainMetrics, type PlainTime } from '../metrics/metrics.ts'
import { coveredMs } from '../span.ts'
import { type CutOff, findCutOff } from './cut-off.ts'
import { reduceLoadHint, Starvation } from './starvation.ts'

export interface MeasuredIncident extends Omit<PlainIncident, 'areas' | 'firstWrite'> {
  readonly areas: ReadonlyMap<Area, ObservedArea & { readonly firstWrite: Timing }>
  readonly firstWrite: Timing
  readonly restored: Timing
  readonly gap: Timing
  readonly failed: MeasuredCount
  readonly cutOff: CutOff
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
  const maxMs = policy.maxDisturbedRatio * (toMs - fromMs)
  if (stalledMs <= maxMs && (ms <= maxMs || ms <= policy.maxClientDelayMs)) return { unknown: null, ms }
  const seconds = (value: number): string => `${(value / 1000).toFixed(2)} s`
  const advice = stalledMs === 0 ? `: ${reduceLoadHint}` : ''
  const reason = `a stall or delay of the machine, a client or the WAN covered ${seconds(ms)} of the ${seconds(toMs - fromMs)} ${label}${advice}`
  return { unknown: reason, ms, hasStall: stalledMs > 0 }
}

/** @param byMs the delay that stalls and late clients may have added to an ack; a gap uses its own interval */
function adjust(context: MeasurementContext, time: PlainTime, byMs: number, area?: Area): Timing {
  const { basis, timing, toMs } = time
  // An uncollected earlier write may have been acked during a gap.
  const fromMs = time.fromMs - (basis === 'gap' ? context.record.runbook.load.timeout : 0)
  const missing = missingIn(context.account, { fromMs, toMs }, area)
  if (missing !== null) return unknownTiming(missing)
  const disturbed = basis === 'gap' ? disturbance(context, time, 'of a gap') : { unknown: null, ms: byMs }
  return unlessDisturbed(widenLowerBound(timing, disturbed.ms), disturbed)
}

/** Without a final read, the acks that ended an outage may have been lost. That can only lengthen it. */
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
  const until = worst.ms === null ? 'until the load ended' : 'until service was back'
  const disturbed =
    worst.unknown === null
      ? disturbance(context, { fromMs: t0Ms, toMs: endMs }, until, latestMs)
      : { unknown: null, ms: 0 }
  const hasNewEpoch = stack.hasEpochs && firstAck !== null
  const fault = context.record.faults.find(({ firstNs }) => BigInt(firstNs) === cause.t0Ns)
  const blindness = fault === undefined ? null : whyCheckIsBlind(context, fault, worst.ms)
  const sure = (timing: Timing): Timing => {
    if (blindness !== null) return unknownTiming(blindness)
    return unlessDisturbed(hasNewEpoch ? timing : unlessUnverified(context, timing), disturbed)
  }
  const missing = missingIn(account, { fromMs: t0Ms - thresholds.p99Ms, toMs: untilMs })
  return {
    ...incident,
    areas: mapAreas(areas, (each, area) => ({
      ...each,
      firstWrite: sure(adjust(context, each.firstWrite, disturbed.ms, area)),
      restored: sure(widenBounds(complete(each), disturbed.ms)),
    })),
    firstWrite: sure(adjust(context, incident.firstWrite, disturbed.ms)),
    restored: sure(widenBounds(worst, disturbed.ms)),
    gap: sure(adjust(context, gapTime(gapSpan, { fromMs: t0Ms, toMs: horizonMs }), 0)),
    failed: countOrLowerBound(missing, failures.length),
    cutOff: findCutOff(context, incident, worst),
  }
}

/** Omits external faults, which no objective judges, and blackouts, which the RTO does. */
function returnsOf(context: MeasurementContext): readonly RegionReturn[] {
  const { isolations, load, record } = context
  const mayEndInOutage = record.interruption !== null || expectsFinalOutage(record.runbook)
  return isolations.flatMap(({ area, fault, healMs, isBlackout, eventual: { afterHeal, isSuperseded } }) => {
    if (healMs >= load.toMs || fault.outside || isBlackout) return []
    // A disturbance can only delay the return, so the upper bound remains valid.
    const disturbed = disturbance(context, { fromMs: healMs, toMs: healMs + afterHeal.lowMs }, 'of the return')
    const timing = widenLowerBound(afterHeal, disturbed.hasStall === true ? afterHeal.lowMs : disturbed.ms)
    const isUnawaited = isSuperseded || (afterHeal.ms === null && mayEndInOutage)
    return { area, faultId: fault.id, healMs, afterHeal: timing, isUnawaited }
  })
}

/** @param loss the store's total loss, or the part of one incident */
export function adjustLoss(history: History, { unread }: LossReport, loss: StoreLoss): StoreLossMetrics {
  const doubt = history.missing ?? history.lossDoubt ?? null
  const { count, atLeast, unknown } = countOrLowerBound(doubt, loss.lostCount, unread ?? 'no write was acked')
  return count === null ? { lostCount: null, windowMs: null, atLeast, unknown } : { ...loss, atLeast, unknown }
}

export function addUncertainty(plain: PlainMetrics): DrillMetrics {
  const { context, incidents, gapSpan, losses } = plain
  return {
    ...plain,
    incidents: incidents.map((each) => adjustIncident(context, each)),
    returns: returnsOf(context),
    gap: unlessUnverified(context, adjust(context, gapTime(gapSpan, context.load), 0)),
    stores: Object.fromEntries(losses.map((each) => [each.name, adjustLoss(context, each, each.loss)])),
    starvation: new Starvation(context.record),
  }
}
