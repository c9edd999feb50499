// The `counter` workload: a write increments a counter and a read fetches its value. A counter is implemented as the
// total order quantity of one customer. Each drill has its own counters, shared by all areas.
import type { LoadPlan } from '#protocol/operation.ts'
import type { Area } from '#protocol/sites.ts'
import { classifyTotal, classifyWrite } from './classify.ts'
import { placeOrder } from './place-order.ts'
import type { Workload } from './workload.ts'

/** A read sums all orders of a counter, so fewer counters would make reads slow. */
const counters = 100

export function createCounterWorkload({ drill }: Pick<LoadPlan, 'drill'>, area: Area): Workload {
  return {
    generate({ kind, pick, seq }) {
      const counter = `${drill}-${Math.floor(pick * counters)}`
      // measure/workloads/counters.ts identifies the counter by the part of the key before the slash.
      if (kind === 'write')
        return placeOrder(`${counter}/${area}-${seq}`, { customer: counter, item: 'one', quantity: 1 })
      const request = { method: 'GET', path: `/customers/${counter}/total`, headers: {}, body: null } as const
      return { kind, key: counter, orderId: null, request }
    },
    classify: ({ kind }, ending) => (kind === 'write' ? classifyWrite(ending) : classifyTotal(ending)),
  }
}
