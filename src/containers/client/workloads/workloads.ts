// All workloads, by their names in runbooks.
import type { Layout } from '#schema/topology/layout.ts'
import type { Area } from '#schema/topology/sites.ts'
import type { WorkloadName } from '#schema/load/workload.ts'
import type { KeyPlan } from './key-rotation.ts'
import { createQueueWorkload, createSetWorkload } from './set.ts'
import { createBankWorkload, createCounterWorkload, createOrSetWorkload, createRegisterWorkload } from './shared.ts'
import type { Workload } from './workload.ts'

export const workloads: Readonly<Record<WorkloadName, (plan: KeyPlan, area: Area, layout: Layout) => Workload>> = {
  set: createSetWorkload,
  queue: createQueueWorkload,
  register: createRegisterWorkload,
  counter: createCounterWorkload,
  'or-set': createOrSetWorkload,
  bank: createBankWorkload,
}
