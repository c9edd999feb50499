// Detects recovery times that measure the drill's cleanup instead of the system under test.
import { allLeaves, methodLeaves, rollbackLeaves } from '#harness/runbook/method.ts'
import { formatMs, type IncidentMetrics } from '#harness/runbook/objectives.ts'
import { sinceMs } from '../history/operations.ts'
import { commandKind, faultEnds } from '../incidents/causes.ts'
import type { DrillRecord } from '../record/record.ts'
import type { MeasuredIncident } from './uncertainty.ts'

/** Times of the rollback's commands and scripts, and of heals of active faults that no step of the method performed. */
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

function gaveUpOnFailover({ runbook, steps, originNs }: DrillRecord, { cause, untilMs }: MeasuredIncident): boolean {
  const waits = allLeaves(runbook).filter(({ step }) => step['wait-for']?.event === 'failover-complete')
  return steps.some(({ at, failed, toNs }) => {
    const endMs = sinceMs(originNs, toNs)
    return failed !== null && endMs > cause.t0Ms && endMs <= untilMs && waits.some((each) => each.at === at)
  })
}

/** For each recovery time of an incident, the reason why it cannot meet an objective; null if it can. */
export function disqualifications(record: DrillRecord, incident: MeasuredIncident): IncidentMetrics['disqualified'] {
  const { cause, firstAck, restored, gapSpan } = incident
  const cleanupMs = Math.min(...cleanupTimes(record).filter((atMs) => atMs > cause.t0Ms))
  const hasFailedOver = firstAck !== null && firstAck.doneMs < cleanupMs
  // A request that hangs until the heal is still good if it meets the latency bound, so service can seem restored before the heal.
  const backMs = hasFailedOver ? restored.lowMs : restored.highMs + record.runbook['steady-state-hypothesis'].p99
  const wasDown = restored.ms !== 0 && cause.t0Ms + backMs > cleanupMs
  const wereWritesDown = firstAck === null ? wasDown && gapSpan !== null && gapSpan.toMs >= cleanupMs : !hasFailedOver
  const reason = (isDown: boolean): string | null => {
    if (isDown)
      return `but service was still down when the rollback or cleanup intervened, after ${formatMs(cleanupMs - cause.t0Ms)}`
    return !hasFailedOver && gaveUpOnFailover(record, incident) ? 'but the expected failover did not happen' : null
  }
  return { restored: reason(wasDown), firstWrite: reason(wereWritesDown) }
}
