// The workload `set`: each write adds an order with a key of its own, and each read asks for one that was acknowledged. In the end every
// acknowledged order must be there.
import type { LoadPlan } from '#protocol/operation.ts'
import { loadCustomer } from '#protocol/own-customers.ts'
import type { Area } from '#protocol/sites.ts'
import type { Arrival } from '#runtime/arrivals.ts'
import { classifyRead, classifyWrite } from './classify.ts'
import { placeOrder } from './place-order.ts'
import type { Described, Workload } from './workload.ts'

/** Reads ask for own orders whose ack is at least so old: a healthy standby has them. */
const readableAfterNs = 1_000_000_000n
const rememberedOrders = 1000
const items = ['anvil', 'bellows', 'crucible', 'tongs'] as const

interface Acked {
  readonly id: string
  readonly ackedNs: bigint
}

/** Orders that this area was given an ack for, the latest ones. */
class AckedOrders {
  #orders: Acked[] = []

  add(order: Acked): void {
    this.#orders.push(order)
    if (this.#orders.length > 2 * rememberedOrders) this.#orders = this.#orders.slice(-rememberedOrders)
  }

  /** One that is old enough, chosen by `pick` in [0, 1); null if there is none. */
  choose(pick: number, nowNs: bigint): string | null {
    let eligible = this.#orders.length
    while (eligible > 0 && nowNs - this.#orders[eligible - 1]!.ackedNs < readableAfterNs) eligible -= 1
    return eligible === 0 ? null : this.#orders[Math.floor(pick * eligible)]!.id
  }
}

export function createSet({ drill }: Pick<LoadPlan, 'drill'>, area: Area): Workload {
  const acked = new AckedOrders()
  return {
    generate(arrival, intendedNs) {
      // Before there is an order to read, a read is a write.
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

function describeWrite(drill: string, area: Area, { pick, seq }: Arrival): Described {
  const key = `${drill}-${area}-${String(seq).padStart(6, '0')}`
  const item = items[Math.floor(pick * items.length)]!
  const quantity = 1 + Math.floor(pick * 9)
  return placeOrder(key, { customer: loadCustomer(area, seq), item, quantity })
}

function describeRead(orderId: string): Described {
  return {
    kind: 'read',
    key: orderId,
    orderId,
    request: { method: 'GET', path: `/orders/${orderId}`, headers: {}, body: null },
  }
}
