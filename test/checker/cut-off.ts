// Decides which times of an incident are only lower bounds, because the drill itself ended the outage.
import { healOf, trafficSteps } from './causes.ts'
import { nanoseconds, specOf, stepsByPath, type RecordedFault, type RecordFile } from './files.ts'
import type { Drill, IncidentMetrics } from './incidents.ts'

const commandsAndScripts = new Set(['action', 'exec', 'http', ...trafficSteps])

/** The time at which the drill ended a fault that the system should have overcome; Infinity if it did not after t0. */
function withdrawal(record: RecordFile, fault: RecordedFault, t0: number): number {
  if (fault.outside === true || fault.recoveredNs) return Infinity
  const origin = BigInt(record.originNs)
  const { for: forMs = Infinity, flap, 'wait-out': isWaitedOut } = specOf(record, fault) ?? {}
  const heal = healOf(fault, origin)
  if (isWaitedOut === true) {
    const steps = stepsByPath(record)
    const isInMethod = record.steps.some(
      ({ at = '', failed }) => at.startsWith('method') && !failed && steps.get(at)?.heal === fault.id,
    )
    const wasActive = fault.healBeganNs !== null && nanoseconds(fault.healBeganNs, origin) === heal
    return heal > t0 && wasActive && !isInMethod ? heal : Infinity
  }
  const end = Math.min(heal, nanoseconds(fault.firstNs, origin) + forMs * 1e6)
  const cycle = flap === undefined ? 0 : (flap.down + flap.up) * 1e6
  return end > t0 ? Math.max(t0, end - cycle) : Infinity
}

/** Infinity if the drill did not intervene. */
export function interventionAfter(record: RecordFile, t0: number): number {
  const rollback = record.steps
    .filter(({ at, kind = '', skipped }) => at?.startsWith('rollback') && !skipped && commandsAndScripts.has(kind))
    .map(({ fromNs }) => nanoseconds(fromNs, BigInt(record.originNs)))
  return Math.min(...rollback.filter((at) => at > t0), ...record.faults.map((fault) => withdrawal(record, fault, t0)))
}

function hasAbandonedFailover(record: RecordFile, { cause, until }: IncidentMetrics): boolean {
  return record.steps.some(({ at = '', failed, fromNs, toNs = fromNs }) => {
    const wait = failed ? stepsByPath(record).get(at)?.['wait-for'] : undefined
    if (wait?.event !== 'failover-complete') return false
    const isTimeout = nanoseconds(toNs, BigInt(fromNs)) >= 0.95 * wait.within * 1e6
    const end = nanoseconds(toNs, BigInt(record.originNs))
    return isTimeout && end >= cause.t0 && end <= until
  })
}

export function cutOffTimes(
  { files: { record }, thresholds, counted }: Drill,
  incident: IncidentMetrics,
): { readonly restored: boolean; readonly firstWrite: boolean } {
  const { cause, plain: restored, newAck, gap } = incident
  if (cause.hasNoEffect) return { restored: true, firstWrite: true }
  const intervention = interventionAfter(record, cause.t0)
  const hasResumed = newAck !== undefined && newAck < intervention
  if (!hasResumed && hasAbandonedFailover(record, incident)) return { restored: true, firstWrite: true }
  const isZero = restored?.kind === 'time' && restored.at === 0
  const isSpanned = gap !== null && gap.from < intervention && intervention <= gap.to
  const firstWrite = newAck === undefined ? !isZero && isSpanned : !hasResumed
  if (restored?.kind !== 'time' || isZero) return { restored: false, firstWrite }
  const isHanging = counted
    .filter((op) => !op.isProbe && (op.outcome === 'ok' || op.isVoid) && op.done - op.intended > thresholds.p99)
    .some(({ intended, done }) => intended > (newAck ?? Infinity) && intended < intervention && done > intervention)
  const end = hasResumed && !isHanging ? restored.from : restored.to + thresholds.p99
  const low = cause.t0 + restored.from
  const isUnconfirmed = intervention - low < Math.min(6e9, low - (newAck ?? cause.t0))
  return { restored: cause.t0 + end > intervention || isUnconfirmed, firstWrite }
}
