// The workload `counter`: each write adds 1 to a counter, and each read asks what one has come to. A counter is a customer, and its total
// the sum of what he has ordered. Each drill has counters of its own, which all areas share.
import type { LoadPlan } from '#protocol/operation.ts'
import type { Area } from '#protocol/sites.ts'
import { classifyTotal, classifyWrite } from './classify.ts'
import { placeOrder } from './place-order.ts'
import type { Workload } from './workload.ts'

/** A read adds up all orders of one: with few counters it would soon be slow. */
const counters = 100

export function createCounter({ drill }: Pick<LoadPlan, 'drill'>, area: Area): Workload {
  return {
    generate({ kind, pick, seq }) {
      const counter = `${drill}-${Math.floor(pick * counters)}`
      // The check tells by what stands before the slash which counter it was (measure/workloads/counters.ts).
      if (kind === 'write')
        return placeOrder(`${counter}/${area}-${seq}`, { customer: counter, item: 'one', quantity: 1 })
      const request = { method: 'GET', path: `/customers/${counter}/total`, headers: {}, body: null } as const
      return { kind, key: counter, orderId: null, request }
    },
    classify: ({ kind }, ending) => (kind === 'write' ? classifyWrite(ending) : classifyTotal(ending)),
  }
}
