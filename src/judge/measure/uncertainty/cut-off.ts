// Detects outages that the drill itself ended, for example by a heal. They might otherwise have lasted indefinitely, so
// their durations are only lower bounds.
import type { AwaitedEvent } from '#schema/runbook/runbook.ts'
import { allLeaves, methodLeaves, rollbackLeaves } from '#schema/runbook/runbook-steps.ts'
import { formatMs } from '#schema/values.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { ownRestartNs } from '#schema/journal/journal.ts'
import { policy } from '../../policy.ts'
import type { Timing } from '../timing.ts'
import { commandKind, specOf, timedFaultOf } from '../incidents/causes.ts'
import { faultEnds } from '../history/fault-spans.ts'
import { inFlightDuring } from '../history/in-flight.ts'
import type { MeasurementContext } from '../incidents/context.ts'
import type { PlainIncident } from '../metrics/metrics.ts'
import { promotionTimes } from '../metrics/roles.ts'
import type { DrillRecord } from '../record.ts'

/** For each recovery time of an incident, the reason why it is a lower bound; null if it is not. */
export interface CutOff {
  readonly restored: string | null
  readonly firstWrite: string | null
  /** Service was still down when the rollback or cleanup intervened. */
  readonly isByCleanup: boolean
}

/**
 * The times at which cleanup intervened: the rollback's commands and scripts, and the heals of faults that were still
 * active and that no `heal` step of the method had ended.
 */
function cleanupTimes(record: DrillRecord): readonly number[] {
  const { runbook, steps, originNs } = record
  const done = new Set(steps.filter(({ failed }) => failed === null).map(({ at }) => at))
  const planned = new Set(methodLeaves(runbook).flatMap(({ at, step }) => (done.has(at) ? (step.heal ?? []) : [])))
  const heals = faultEnds(record).flatMap(({ fault: { id, outside, healBeganNs }, fromMs: endedMs }) => {
    if (outside || planned.has(id) || healBeganNs === null) return []
    const healMs = sinceMs(originNs, healBeganNs)
    return endedMs < healMs ? [] : [healMs]
  })
  const rollback = new Set(rollbackLeaves(runbook).map(({ at }) => at))
  const commands = steps.filter((step) => commandKind(step) !== null && rollback.has(step.at))
  return [...heals, ...commands.map(({ fromNs }) => sinceMs(originNs, fromNs))]
}

/** The first heal or expiry after `t0Ms` of a fault that the runbook does not wait out. */
function firstRelief(record: DrillRecord, t0Ms: number): { readonly id: string; readonly atMs: number } | undefined {
  const reliefs = faultEnds(record).flatMap(({ fault, fromMs }) => {
    const spec = specOf(record, fault)
    if (fault.outside || ownRestartNs(fault) !== null || spec?.['wait-out']) return []
    // An expiry can be observed late, and a flapping link already works during its last cycle.
    const endMs = Math.min(fromMs, sinceMs(record.originNs, fault.firstNs) + (spec?.for ?? Infinity))
    const cycleMs = spec?.flap ? spec.flap.down + spec.flap.up : 0
    return endMs > t0Ms ? { id: fault.id, atMs: Math.max(t0Ms, endMs - cycleMs) } : []
  })
  return reliefs.sort((left, right) => left.atMs - right.atMs)[0]
}

/** The times at which `wait-for` steps gave up on an event, or on a probe if that is undefined. An interrupted step ends before its time limit. */
export function timeoutsOf(
  { runbook, steps, originNs }: DrillRecord,
  event: AwaitedEvent | undefined,
): readonly number[] {
  const waits = new Map(allLeaves(runbook).map(({ at, step }) => [at, step['wait-for']]))
  return steps.flatMap(({ at, failed, fromNs, toNs }) => {
    const wait = waits.get(at)
    const isTimeout =
      failed !== null &&
      wait !== undefined &&
      wait.event === event &&
      sinceMs(BigInt(fromNs), toNs) >= policy.timedOutRatio * wait.within
    return isTimeout ? sinceMs(originNs, toNs) : []
  })
}

/** Whether a slow operation that was intended between these times succeeded only after them. */
function hangsUntil({ operations, thresholds, isCounted }: MeasurementContext, fromMs: number, toMs: number): boolean {
  return inFlightDuring(operations, { fromMs: toMs, toMs })
    .filter(({ intendedMs, doneMs }) => intendedMs > fromMs && intendedMs < toMs && doneMs > toMs)
    .filter(isCounted)
    .some(({ outcome, intendedMs, doneMs }) => outcome === 'ok' && doneMs - intendedMs > thresholds.p99Ms)
}

export function findCutOff(context: MeasurementContext, incident: PlainIncident, restored: Timing): CutOff {
  const { record, thresholds } = context
  const {
    cause: { t0Ms },
    firstAck,
    gapSpan,
    untilMs,
  } = incident
  const cleanupMs = Math.min(...cleanupTimes(record).filter((atMs) => atMs > t0Ms))
  const relief = firstRelief(record, t0Ms)
  const isTimed = timedFaultOf(record, incident.cause) !== undefined
  // If the fault's targets return on schedule, the end of the load also cuts the outage off, because only further
  // requests could confirm a recovery.
  const endMs = Math.min(cleanupMs, relief?.atMs ?? Infinity, isTimed ? context.load.toMs : Infinity)
  const hasResumed = firstAck !== null && firstAck.doneMs < endMs
  // A request that hangs until the heal is still good if it meets the latency bound, so service can seem restored before the heal.
  const isServed = hasResumed && !hangsUntil(context, firstAck.doneMs, endMs)
  const backMs = isServed ? restored.lowMs : restored.highMs + thresholds.p99Ms
  // Errors that lingered after the first write may only have paused.
  const lingeredMs = t0Ms + restored.lowMs - (firstAck?.doneMs ?? t0Ms)
  const confirmedMs = Math.max(backMs, restored.lowMs + Math.min(lingeredMs, policy.maxOutagePauseMs))
  const wasDown = restored.ms !== 0 && restored.unknown === null && t0Ms + confirmedMs > endMs
  const wereWritesDown =
    firstAck === null
      ? restored.ms !== 0 && gapSpan !== null && gapSpan.fromMs < endMs && gapSpan.toMs >= endMs
      : !hasResumed
  const hasNewEpoch = hasResumed && firstAck.epoch !== null
  const hasFailedOver = hasNewEpoch || isTimed || promotionTimes(record).some((atMs) => atMs > t0Ms && atMs < endMs)
  const hasGivenUp = timeoutsOf(record, 'failover-complete').some((atMs) => atMs > t0Ms && atMs <= untilMs)
  const reason = (isDown: boolean): string | null => {
    if (incident.cause.hasNoOnset) return 'the command had no observed effect'
    if (!isDown) return hasGivenUp && !hasResumed ? 'the expected failover did not happen' : null
    if (endMs === cleanupMs)
      return `service was still down when the rollback or cleanup intervened, after ${formatMs(endMs - t0Ms)}`
    if (relief === undefined) return 'clients had not recovered for certain before the load ended'
    return `${hasFailedOver ? 'clients had not recovered for certain' : 'no failover was observed'} before the fault "${relief.id}" ended`
  }
  return { restored: reason(wasDown), firstWrite: reason(wereWritesDown), isByCleanup: wasDown && endMs === cleanupMs }
}
