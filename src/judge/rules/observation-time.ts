// How long a drill must observe its clients: before the first fault, after the last change, and during an outage.
import { isRateLowered } from '#schema/runbook/calibration.ts'
import { sinceMs, type Span } from '#schema/nanoseconds.ts'
import { formatMs } from '#schema/values.ts'
import { type ClientOperation, isBadOperation } from '../measure/history/operations.ts'
import type { AreaAvailability } from '../measure/incidents/availability.ts'
import type { MeasurementContext } from '../measure/incidents/context.ts'
import { findUnsteadyAreas, servableAreas } from '../measure/incidents/steady-state.ts'
import type { Drill } from '../measure/measure.ts'
import { takeSample } from '../measure/metrics/error-rate.ts'
import type { Timing } from '../measure/timing.ts'
import { policy } from '../policy.ts'
import { passesStage, sampleSize } from '../measure/load-sample.ts'
import { pass, pending, type Rule } from './rule.ts'
import { endsInOutage } from '../measure/incidents/breakdowns.ts'
import { followsEndlessOutage } from './presentation.ts'

type BaselineFacts = Pick<MeasurementContext['record'], 'runbook' | 'stack' | 'evidence'>

/**
 * If the RPO allows a lag, the marker keys need that time to replicate. Once they are known to have arrived, it is enough
 * to have the writes that show which tables and folders receive every key.
 */
function replicationWaitMs({ runbook, evidence }: BaselineFacts): number {
  const { objectives, topology, load } = runbook
  const lagMs = objectives.rpo ?? (topology.regions.length > 1 ? policy.assumedLagMs : 0)
  const controlMs = (1000 * policy.expectedControlWrites) / (load.rate * (1 - load.reads))
  return evidence.haveMarkersArrived ? Math.min(lagMs, controlMs) : lagMs
}

/** The shortest time before the first fault. */
export function minBaselineMs(record: BaselineFacts): number {
  const { runbook, stack } = record
  const lagMs = replicationWaitMs(record)
  const minMs = stack.isJudgedByTraffic ? policy.trafficBaselineMs : policy.minBaselineMs
  const windowFilledMs = isRateLowered(runbook) ? (1000 * policy.minWindowOperations) / runbook.load.rate : 0
  return Math.min(Math.max(lagMs, minMs, windowFilledMs), policy.maxBaselineMs)
}

/** Describes what the baseline before the first fault still needs; undefined if it could end now. */
export function findBaselineNeed(context: MeasurementContext): string | undefined {
  const { load, record } = context
  const minMs = minBaselineMs(record)
  return load.toMs - load.fromMs < minMs ? `${formatMs(minMs)} of load` : findUnsteadyAreas(context)[0]
}

/**
 * Whether an outage continues so far beyond its limit that its end is not worth waiting for.
 * @param patience `marginMs` counts from the limit, and `minMs` applies while a fault is active
 */
export function isHopelessOutage(
  { context }: Drill,
  { ongoingOutageMs }: Timing,
  limitMs: number,
  { marginMs, minMs } = { marginMs: policy.nearMissMs, minMs: policy.minFailoverWaitMs },
): boolean {
  const { record, load, availability } = context
  // Never give up on a real system: its drill is too costly to repeat, and its abort conditions limit the damage.
  if (ongoingOutageMs === null || ongoingOutageMs < limitMs + marginMs || record.runbook.topology.cannotBeReset)
    return false
  // The last operation may yet prove to be a sporadic error.
  if (![...availability.keys()].some((area) => endsInOutage(context, area))) return false
  const isFaultActive = record.faults.some(({ background, healedNs }) => !background && healedNs === null)
  const elapsedMs = ongoingOutageMs + sinceMs(record.originNs, record.endNs) - load.toMs
  return elapsedMs > Math.max(limitMs + marginMs + record.runbook.load.timeout, isFaultActive ? minMs : 0)
}

/** The time of an area's last failure that closely followed another. A single error is no outage. */
function lastOutageMs({ series }: AreaAvailability, { fromMs, toMs }: Span): number {
  const timesMs = series.operations
    .slice(series.indexAt(fromMs), series.indexAt(toMs))
    .flatMap(({ outcome, intendedMs }) => (outcome === 'ok' ? [] : intendedMs))
  return timesMs.findLast((atMs, index) => atMs - (timesMs[index - 1] ?? -Infinity) < policy.windowMs) ?? fromMs
}

/** Whether an outage has recurred since the change. Errors in the first window are effects of the change itself. */
function hasRelapsed(area: AreaAvailability, span: Span): boolean {
  const backMs = area.series.analyze(span.fromMs, span.toMs).stretches[0]?.byMs ?? span.toMs
  return lastOutageMs(area, span) > Math.max(backMs, span.fromMs + policy.windowMs, span.toMs - policy.stableRecoveryMs)
}

/**
 * Describes what the final error-rate sample still needs; undefined if it is complete. It is complete once it passes an
 * early stage (see `passesStage`), or a full sample has followed the last outage. The stages are fixed in advance, and
 * single errors do not restart the sample, so that repeated evaluation does not favor a lucky PASS.
 * @param span begins with the last change
 */
export function findSampleNeed(context: MeasurementContext, span: Span): string | undefined {
  const { record, thresholds } = context
  const areas = [...servableAreas(context, span.toMs).values()]
  // After a relapse, require a long quiet period, because a whole sample could fit between two recurring outages.
  if (areas.some((area) => hasRelapsed(area, span)))
    return `${formatMs(policy.stableRecoveryMs)} without another outage`
  const size = sampleSize(record.runbook, areas.length)
  const sinceOutage = { ...span, fromMs: Math.max(...areas.map((area) => lastOutageMs(area, span))) }
  // Stale reads of lost writes are left out of the sample. Until the final read, any stale read may be one of them.
  const mayBeLeftOut = ({ stale, outcome }: ClientOperation): boolean =>
    context.lost === null && stale === true && outcome === 'ok'
  const sampleIn = (period: Span): readonly ClientOperation[] =>
    takeSample(areas, period, Infinity)
      .filter((operation) => !mayBeLeftOut(operation))
      .slice(-size)
  const sample = sampleIn(span)
  const failed = sample.filter(({ outcome }) => outcome !== 'ok').length
  const slow = sample.filter((operation) => isBadOperation(operation, thresholds.p99Ms)).length - failed
  const passesEarly =
    record.runbook.load.sample === undefined &&
    passesStage(failed, sample.length, 1 - thresholds.successRate) &&
    passesStage(slow, sample.length, policy.slowRatio)
  const isComplete = passesEarly || sampleIn(sinceOutage).length >= size
  return isComplete ? undefined : `up to ${size} operations without an outage`
}

export const stableAtEnd: Rule = {
  id: 'stable-at-end',
  kind: 'liveness',
  summary: 'After the last change, service becomes steady, and stays so for a complete sample of its error rate.',
  remedy: 'Read the results of `outage-ended` and `error-rate`, or hold for longer at the end.',
  excusedBy: [],
  verifies: 'connections',
  presentation: { isConsequence: followsEndlessOutage },
  notApplicable({ context, appRecoveries }) {
    if (context.record.evidence.finalWait === undefined) return 'the drill did not wait for a steady state at the end'
    const isDown = appRecoveries.some(({ isLate, timing }) => isLate && timing.ongoingOutageMs !== null)
    return isDown ? 'the app had not recovered within its limit' : null
  },
  judge({ context }) {
    const { originNs, evidence, events, load } = context.record
    // End the span with the final wait. Operations sent while the clients were stopping count towards the error rate,
    // but must not invalidate a sample that was already complete.
    const { changedNs, toNs = load!.toNs } = evidence.finalWait!
    const span = { fromMs: sinceMs(originNs, changedNs), toMs: sinceMs(originNs, toNs) }
    // A member that has just caught up can still cause a relapse.
    const resyncedNs = events.findLast(({ source, kind }) => source === 'harness' && kind === 'resynced')?.atNs
    const quietMs = span.toMs - Math.max(span.fromMs, sinceMs(originNs, resyncedNs ?? changedNs))
    if (quietMs < policy.minObservationMs)
      return pending(`needs ${formatMs(policy.minObservationMs)} of load after the last change`)
    const [unsteady] = findUnsteadyAreas(context, span.fromMs, span.toMs)
    if (unsteady !== undefined) return pending(`not steady: ${unsteady}`)
    const need = findSampleNeed(context, span)
    return need === undefined ? pass('a steady state was reached') : pending(`needs ${need}`)
  },
}
