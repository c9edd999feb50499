// All workloads, by their names in runbooks.
import type { LoadPlan } from '#protocol/operation.ts'
import type { Area } from '#protocol/sites.ts'
import type { WorkloadName } from '#protocol/workload.ts'
import { createCounterWorkload } from './counter.ts'
import { createSetWorkload } from './set.ts'
import type { Workload } from './workload.ts'

export const workloads: Readonly<Record<WorkloadName, (plan: LoadPlan, area: Area) => Workload>> = {
  set: createSetWorkload,
  counter: createCounterWorkload,
}
