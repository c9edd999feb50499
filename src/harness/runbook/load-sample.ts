// The probe writes and the sample size that follow from a runbook's load.
import type { Runbook } from '#schema/runbook.ts'

/** Extra writes to the shared keys of the other workloads would change the conflicts that they count. */
export function sendsProbes({ load }: Runbook): boolean {
  return load.workload === 'set' && load.reads < 1 && load['probe-writes'] !== false
}

/** With 7 errors allowed, half the allowed rate passes 97 % of the time, and twice that rate 3 %. */
const sampleLimits = { allowedErrors: 7, maxOperations: 1000, maxSeconds: 30 }

/** Operations per second from `areas` of the loaded client areas, at the lowest point of any ramp. */
export function lowestRate({ load }: Runbook, areas: number): number {
  return (Math.min(load.rate, load.ramp?.from ?? Infinity) * areas) / load.from.length
}

/** The number of operations over which the error rate is judged, if `areas` client areas can be served. */
export function sampleSize(runbook: Runbook, areas: number): number {
  const { allowedErrors, maxOperations, maxSeconds } = sampleLimits
  const sufficient = allowedErrors / (1 - runbook['steady-state-hypothesis']['success-rate'])
  return runbook.load.sample ?? Math.round(Math.min(sufficient, maxOperations, maxSeconds * lowestRate(runbook, areas)))
}
