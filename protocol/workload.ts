// The values of `load.workload`. testbed/client/workloads/ generates the requests; harness/workloads/ checks the results.
export const workloadNames = ['set', 'counter'] as const
export type WorkloadName = (typeof workloadNames)[number]
