// The values of `load.workload`. services/client/workloads/ generates the requests; measure/workloads/ checks the results.
export const workloadNames = ['set', 'counter'] as const
export type WorkloadName = (typeof workloadNames)[number]
