// Every workload implements its writes as shop orders.
import type { OrderRequest } from '#protocol/order.ts'
import type { PlannedOperation } from './workload.ts'

export function placeOrder(key: string, order: OrderRequest): PlannedOperation {
  return {
    kind: 'write',
    key,
    orderId: null,
    request: {
      method: 'POST',
      path: '/orders',
      headers: { 'content-type': 'application/json', 'idempotency-key': key },
      body: JSON.stringify(order),
    },
  }
}
