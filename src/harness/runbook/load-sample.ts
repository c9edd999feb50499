// The probe writes and the sample size that follow from a runbook's load.
import type { Runbook } from '#schema/runbook.ts'

/** Extra writes to the shared keys of the other workloads would change the conflicts that they count. */
export function sendsProbes({ load }: Runbook): boolean {
  return load.workload === 'set' && load.reads < 1 && load['probe-writes'] !== false
}

/**
 * A sample's size is measured in the errors that the limit expects in it. At a limit of 1 %, the stages are no error in
 * 250 operations, one in 350, and so on up to four in 650, and the full sample allows 7 in 790. Half the allowed rate
 * then passes 96 % of the time, and twice that rate 2 %.
 */
const stages = { first: 2.5, maxErrors: 4 }
const sampleLimits = { expectedErrors: 7.9, maxOperations: 1000, maxSeconds: 30 }

/** The load continues for at least this long after the last change, to reveal a late relapse. */
export const minWatchMs = 7000

/** Whether so few of the operations were bad that a larger sample is not needed. @param limit from 0 to 1 */
export function passesStage(bad: number, operations: number, limit: number): boolean {
  return bad <= stages.maxErrors && operations >= Math.round((stages.first + bad) / limit)
}

/** Operations per second from `areas` of the loaded client areas, at the lowest point of any ramp. */
export function lowestRate({ load }: Runbook, areas: number): number {
  return (Math.min(load.rate, load.ramp?.from ?? Infinity) * areas) / load.from.length
}

/** The size of a full sample, if `areas` client areas can be served. */
export function sampleSize(runbook: Runbook, areas: number): number {
  const { expectedErrors, maxOperations, maxSeconds } = sampleLimits
  const sufficient = expectedErrors / (1 - runbook['steady-state-hypothesis']['success-rate'])
  return runbook.load.sample ?? Math.round(Math.min(sufficient, maxOperations, maxSeconds * lowestRate(runbook, areas)))
}
