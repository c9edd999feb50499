// A fake gate of another region. It rejects the first write and returns any order except `nowhere` and `silent`.
import { randomUUID } from 'node:crypto'
import fastify, { type FastifyInstance } from 'fastify'
import type { OrderRequest } from '#services/shared/reference/order.ts'

/** Requests received. */
export const forwardedWrites: { key: unknown; hold: unknown }[] = []
export const forwardedReads: unknown[] = []
/** Order IDs for which the gate returns 404 and 503, respectively. */
export const missingOrderId = randomUUID()
export const unavailableOrderId = randomUUID()

export function createOtherGate(order: OrderRequest): FastifyInstance {
  const otherGate = fastify()
  otherGate.post('/orders', async (incoming, reply) => {
    forwardedWrites.push({ key: incoming.headers['idempotency-key'], hold: incoming.headers['x-firedrill-hold-ms'] })
    if (forwardedWrites.length === 1)
      return reply.code(503).send({ error: 'not-here', outcome: 'failed', reason: 'not yet' })
    return reply.code(201).send({ id: randomUUID(), region: 'b', epoch: 99 })
  })
  otherGate.get<{ Params: { id: string } }>('/orders/:id', async (incoming, reply) => {
    forwardedReads.push(incoming.headers['x-firedrill-forwarded'])
    if (incoming.params.id === missingOrderId) return reply.code(404).send({})
    if (incoming.params.id === unavailableOrderId) return reply.code(503).send({})
    return { ...order, id: incoming.params.id, region: 'b', epoch: 1, createdAt: 'then' }
  })
  return otherGate
}
