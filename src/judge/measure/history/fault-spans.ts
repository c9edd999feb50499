// The periods in which a drill's faults were active.
import { allLeaves, timedFaultIds } from '#schema/runbook/runbook-steps.ts'
import { type FaultRecord, isUnproven, ownRestartNs, storeReturnNs } from '#schema/journal/journal.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { memoize } from '#util/memoize.ts'
import type { DrillRecord } from '../record.ts'

export interface FaultEnd {
  readonly fault: FaultRecord
  /** Time at which the heal started or the fault expired. */
  readonly fromMs: number
  /** Time at which the end of the fault was verified. */
  readonly toMs: number
}

export interface FaultSpan {
  readonly fault: FaultRecord
  /** Time at which the fault first took effect. */
  readonly fromMs: number
  /** Time at which the heal started or the fault expired; the end of the drill if neither was observed. */
  readonly toMs: number
}

/** Active periods of faults, sorted by start time. @param background whether to include background faults */
export function faultSpans(record: DrillRecord, background = false): readonly FaultSpan[] {
  const ends = new Map(faultEnds(record).map(({ fault, fromMs }) => [fault, fromMs]))
  return record.faults
    .filter((fault) => background || !fault.background)
    .map((fault) => ({
      fault,
      fromMs: sinceMs(record.originNs, fault.firstNs),
      toMs: ends.get(fault) ?? sinceMs(record.originNs, record.endNs),
    }))
    .toSorted((left, right) => left.fromMs - right.fromMs)
}

/**
 * The faults that are expected to cause an outage. For these faults, the time limits for the app's recovery and for its
 * jobs start only when the fault's targets are available again.
 */
export function timedFaults({ runbook, faults }: DrillRecord): readonly FaultRecord[] {
  const ids = timedFaultIds(runbook)
  return faults.filter(({ id, outside, returnsBeforeHeal }) => returnsBeforeHeal ?? (!outside && ids.includes(id)))
}

/** The time at which the targets of a timed fault had returned; null if that was not verified. */
export function returnNsOf(fault: FaultRecord): string | null {
  return fault.returnsBeforeHeal ? storeReturnNs(fault) : fault.availableNs
}

/** Returns the end times of all faults that ended during the drill. */
export const faultEnds = memoize((record: DrillRecord): readonly FaultEnd[] => {
  const leafOfHeal = new Map(
    allLeaves(record.runbook).flatMap(({ at, step }) => (step.heal === undefined ? [] : [[step.heal, at] as const])),
  )
  const at = (ns: string): number => sinceMs(record.originNs, ns)
  return record.faults.flatMap((fault) => {
    const restartNs = ownRestartNs(fault)
    if (restartNs !== null) return [{ fault, fromMs: at(restartNs), toMs: at(restartNs) }]
    const step = record.steps.find((candidate) => candidate.at === leafOfHeal.get(fault.id))
    const began = fault.healBeganNs ?? step?.fromNs ?? fault.healedNs
    const ends = [began, isUnproven(fault) ? null : fault.endedNs].filter((ns) => ns !== null)
    if (ends.length === 0) return []
    const fromMs = Math.min(...ends.map(at))
    return [{ fault, fromMs, toMs: Math.max(fromMs, fault.healedNs === null ? fromMs : at(fault.healedNs)) }]
  })
})

/**
 * The time at which the heal of an emulated failover began, if that was after the load had ended; otherwise Infinity.
 * Callers ignore what happens from then on, because that heal is only cleanup.
 */
export function lateHealMs({ faults, load, originNs }: DrillRecord): number {
  const healNs = faults.findLast(({ returnsBeforeHeal }) => returnsBeforeHeal)?.healBeganNs ?? null
  return healNs !== null && load !== null && BigInt(healNs) >= load.toNs ? sinceMs(originNs, healNs) : Infinity
}
