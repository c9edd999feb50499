// Separates the system's part of an outage from the part that the drill itself imposed.
import { type FaultRecord, storeReturnNs } from '#schema/journal/journal.ts'
import { isBetween, sinceMs } from '#schema/nanoseconds.ts'
import { methodLeaves, precedes } from '#schema/runbook/runbook-steps.ts'
import { formatMs } from '#schema/values.ts'
import { faultEnds } from '../history/fault-spans.ts'
import { inFlightDuring } from '../history/in-flight.ts'
import { type Cause, commandKind, specOf } from '../incidents/causes.ts'
import type { MeasurementContext } from '../incidents/context.ts'
import type { DrillRecord } from '../record.ts'
import { type Timing, widenLowerBound } from '../timing.ts'

export interface DrillTime {
  /** How long the drill kept every region down on purpose. No failover is possible, so no limit includes this time. */
  readonly heldMs: number
  /** How much the drill may have prolonged the outage beyond that, by applying or ending a fault slowly. */
  readonly overrunMs: number
}

/** The time from a fault's first effect until its step had verified it, by which all later steps were delayed. */
function verificationMs({ runbook, steps }: DrillRecord, { id, firstNs }: FaultRecord): number {
  const path = methodLeaves(runbook).find(({ step }) => step.fault?.id === id)?.at
  return sinceMs(BigInt(firstNs), steps.find(({ at }) => at === path)?.toNs ?? firstNs)
}

/** Whether a step is in another branch of the same `parallel` step as the fault, and so does not wait for it. */
function isInParallel({ runbook }: DrillRecord, { id }: FaultRecord, at: string): boolean {
  const leaves = methodLeaves(runbook)
  const [fault, other] = [leaves.find(({ step }) => step.fault?.id === id), leaves.find((leaf) => leaf.at === at)]
  return fault !== undefined && other !== undefined && !precedes(fault, other) && !precedes(other, fault)
}

export function findDrillTime(
  { record, load, availability }: MeasurementContext,
  cause: Cause,
  restored: Timing,
): DrillTime {
  const { t0Ms, lastMs, widthMs } = cause
  const atMs = (ns: string): number => sinceMs(record.originNs, ns)
  const faults = record.faults.filter((fault) => !fault.background && isBetween(atMs(fault.firstNs), t0Ms, lastMs))
  const isWaitedOut = (fault: FaultRecord) => faults.includes(fault) && specOf(record, fault)?.['wait-out'] === true
  const waitedOut = faultEnds(record).filter(({ fault, fromMs }) => isWaitedOut(fault) && fromMs < load.toMs)
  const blackout = faults.findLast((fault) => fault.isBlackout && isWaitedOut(fault) && !specOf(record, fault)!.flap)
  if (blackout !== undefined) {
    const heal = waitedOut.find(({ fault }) => fault === blackout) ?? { fromMs: load.toMs, toMs: load.toMs }
    // Only the time until the heal starts is certainly imposed by the drill. The heal itself may wait for the system,
    // for example for a member that others depend on.
    return { heldMs: heal.fromMs - t0Ms, overrunMs: heal.toMs - heal.fromMs }
  }

  // If the outage lasted until a heal, an expiry or a command, any delay of that event by the drill may have prolonged
  // it.
  const wasAwaited = (ms: number): boolean => ms > lastMs && ms <= t0Ms + restored.highMs
  const overruns = waitedOut
    .filter(({ fromMs }) => wasAwaited(fromMs))
    .map(({ fault, fromMs }) => {
      const plannedMs = fault.expired ? specOf(record, fault)?.for : undefined
      return plannedMs === undefined ? verificationMs(record, fault) : fromMs - atMs(fault.firstNs) - plannedMs
    })
  const commands = record.steps.filter((step) => commandKind(step) !== null && step.at.startsWith('method'))
  const awaited = commands.filter(({ fromNs }) => wasAwaited(atMs(fromNs)))
  const delaying = faults.filter((fault) => awaited.some((command) => !isInParallel(record, fault, command.at)))
  overruns.push(...delaying.map((fault) => verificationMs(record, fault)))
  for (const fault of faults) {
    const [returnNs, downtimeMs] = [storeReturnNs(fault), specOf(record, fault)?.['downtime']]
    if (returnNs !== null && typeof downtimeMs === 'number')
      overruns.push(atMs(returnNs) - atMs(fault.firstNs) - downtimeMs)
  }
  // t0 is the earliest time at which the fault can have taken effect.
  const firstBadMs = [...availability.values()].map(
    ({ series }) => inFlightDuring(series.bad(), { fromMs: t0Ms, toMs: t0Ms + widthMs })[0]?.intendedMs ?? Infinity,
  )
  return { heldMs: 0, overrunMs: Math.max(0, Math.min(widthMs, Math.min(...firstBadMs) - t0Ms), ...overruns) }
}

/**
 * The part of a time since t0 that the system is responsible for, without the time that the drill imposed. Limits apply
 * to this part.
 */
export function systemTime(timing: Timing, { heldMs, overrunMs }: DrillTime): Timing {
  const less = (ms: number): number => Math.max(0, ms - heldMs)
  const lowered = widenLowerBound(timing, heldMs + overrunMs)
  const own = { ...lowered, ms: timing.ms === null ? null : less(timing.ms), highMs: less(timing.highMs) }
  if (timing.doubt !== undefined || overrunMs <= timing.highMs - timing.lowMs) return own
  return {
    ...own,
    doubt: `firedrill took ${formatMs(overrunMs)} to apply, verify or end the fault; repeat it on an idle machine`,
  }
}
