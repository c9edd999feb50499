// The `set` workload: a write adds an order with a unique key and a read fetches an acknowledged order.
// Every acknowledged order must still exist at the end.
import type { LoadPlan } from '#protocol/operation.ts'
import { loadCustomer } from '#protocol/own-customers.ts'
import type { Area } from '#protocol/sites.ts'
import type { Arrival } from '#runtime/arrivals.ts'
import { classifyRead, classifyWrite } from './classify.ts'
import { placeOrder } from './place-order.ts'
import type { PlannedOperation, Workload } from './workload.ts'

/** Minimum age of an order before it is read, by which time a healthy standby has replicated it. */
const readableAfterNs = 1_000_000_000n
const rememberedOrders = 1000
const items = ['anvil', 'bellows', 'crucible', 'tongs'] as const

interface AckedOrder {
  readonly id: string
  readonly ackedNs: bigint
}

/** The most recent orders acknowledged to this area. */
class AckedOrders {
  #orders: AckedOrder[] = []

  add(order: AckedOrder): void {
    this.#orders.push(order)
    if (this.#orders.length > 2 * rememberedOrders) this.#orders = this.#orders.slice(-rememberedOrders)
  }

  /** Selects an order that is old enough to read, using `pick` in [0, 1). Returns null if there is none. */
  choose(pick: number, nowNs: bigint): string | null {
    let eligible = this.#orders.length
    while (eligible > 0 && nowNs - this.#orders[eligible - 1]!.ackedNs < readableAfterNs) eligible -= 1
    return eligible === 0 ? null : this.#orders[Math.floor(pick * eligible)]!.id
  }
}

export function createSetWorkload({ drill }: Pick<LoadPlan, 'drill'>, area: Area): Workload {
  const acked = new AckedOrders()
  return {
    generate(arrival, intendedNs) {
      // Reads become writes until there is an order to read.
      const orderId = arrival.kind === 'read' ? acked.choose(arrival.pick, intendedNs) : null
      return orderId === null ? describeWrite(drill, area, arrival) : describeRead(orderId)
    },
    classify({ orderId }, ending, doneNs) {
      if (orderId !== null) return classifyRead(ending, orderId)
      const conclusion = classifyWrite(ending)
      if (conclusion.outcome === 'ok' && conclusion.orderId !== null)
        acked.add({ id: conclusion.orderId, ackedNs: doneNs })
      return conclusion
    },
  }
}

function describeWrite(drill: string, area: Area, { pick, seq }: Arrival): PlannedOperation {
  const key = `${drill}-${area}-${String(seq).padStart(6, '0')}`
  const item = items[Math.floor(pick * items.length)]!
  const quantity = 1 + Math.floor(pick * 9)
  return placeOrder(key, { customer: loadCustomer(area, seq), item, quantity })
}

function describeRead(orderId: string): PlannedOperation {
  return {
    kind: 'read',
    key: orderId,
    orderId,
    request: { method: 'GET', path: `/orders/${orderId}`, headers: {}, body: null },
  }
}
