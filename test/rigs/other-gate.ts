// The gate of another region, as one gate under test meets it: it refuses the first write, and has every order but two.
import { randomUUID } from 'node:crypto'
import fastify, { type FastifyInstance } from 'fastify'
import type { OrderRequest } from '#protocol/order.ts'

/** What it was asked. */
export const forwarded: { key: unknown; hold: unknown }[] = []
export const readsElsewhere: unknown[] = []
/** Orders that it does not have, and of which it can't tell. */
export const nowhere = randomUUID()
export const silent = randomUUID()

export function createOtherGate(order: OrderRequest): FastifyInstance {
  const otherGate = fastify()
  otherGate.post('/orders', async (incoming, reply) => {
    forwarded.push({ key: incoming.headers['idempotency-key'], hold: incoming.headers['x-firedrill-hold-ms'] })
    if (forwarded.length === 1) return reply.code(503).send({ error: 'not-here', outcome: 'failed', reason: 'not yet' })
    return reply.code(201).send({ id: randomUUID(), region: 'b', epoch: 99 })
  })
  otherGate.get<{ Params: { id: string } }>('/orders/:id', async (incoming, reply) => {
    readsElsewhere.push(incoming.headers['x-firedrill-forwarded'])
    if (incoming.params.id === nowhere) return reply.code(404).send({})
    if (incoming.params.id === silent) return reply.code(503).send({})
    return { ...order, id: incoming.params.id, region: 'b', epoch: 1, createdAt: 'then' }
  })
  return otherGate
}
