// How each workload is read after a drill, and what must hold for it alone. What holds for each is in measure.ts: every acked write has an
// id of its own, none is lost, and none that was refused is done.
import type { Check } from '#protocol/journal.ts'
import type { WorkloadName } from '#protocol/workload.ts'
import type { Figures } from '../figures.ts'
import type { Entity } from '../final-reads/entity.ts'
import type { FinalRead } from '../final-reads/final-reads.ts'
import type { DrillRecord } from '../record/record.ts'
import { countersAddUp } from './counters.ts'
import { orderEntity, readOrders } from './orders.ts'

interface Measured {
  readonly entity: Entity
  readonly finalRead: FinalRead
  readonly checks: (record: DrillRecord, figures: Figures) => readonly Check[]
}

export const workloads: Readonly<Record<WorkloadName, Measured>> = {
  set: { entity: orderEntity, finalRead: readOrders, checks: () => [] },
  counter: {
    entity: orderEntity,
    finalRead: readOrders,
    checks: (record, figures) => [countersAddUp(record, figures)],
  },
}
