// What the clients of a drill do: `load.workload` in a runbook. services/client/workloads/ makes the requests, measure/workloads/ reads and checks
// what became of them.
export const workloadNames = ['set', 'counter'] as const
export type WorkloadName = (typeof workloadNames)[number]
