// The final read and the additional checks of each workload. Checks common to all workloads are in measure.ts.
import type { Check } from '#protocol/journal.ts'
import type { WorkloadName } from '#protocol/workload.ts'
import type { DrillMetrics } from '../metrics.ts'
import type { Entity } from '../final-reads/entity.ts'
import type { FinalRead } from '../final-reads/final-reads.ts'
import type { DrillRecord } from '../record/record.ts'
import { checkCounterTotals } from './counters.ts'
import { orderEntity, readOrders } from './orders.ts'

interface WorkloadVerification {
  readonly entity: Entity
  readonly finalRead: FinalRead
  readonly checks: (record: DrillRecord, metrics: DrillMetrics) => readonly Check[]
}

export const workloads: Readonly<Record<WorkloadName, WorkloadVerification>> = {
  set: { entity: orderEntity, finalRead: readOrders, checks: () => [] },
  counter: {
    entity: orderEntity,
    finalRead: readOrders,
    checks: (record, metrics) => [checkCounterTotals(record, metrics)],
  },
}
