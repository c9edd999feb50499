// The order service: an ordinary web service that is unaware of regions. It depends only on firedrill's begin_write()
// function and the outbox table. Any program that follows docs/learn/app-contract.md can replace it.
import fastify, { type FastifyInstance } from 'fastify'
import { z } from 'zod'
import {
  type Order,
  type OrderReply,
  orderRequest,
  type OrderRequest,
  type OrderTotal,
} from '#services/shared/reference/order.ts'
import { addItems } from './items.ts'
import type { Pools } from './pools.ts'
import { throwUnavailable, write } from './write.ts'

const body = z.toJSONSchema(orderRequest, { target: 'draft-7' })
/** JSON schema for a path with an order ID. */
export const params = { type: 'object', properties: { id: { type: 'string', format: 'uuid' } } }
const columns = 'id, customer, item, quantity, region, epoch::integer, created_at AS "createdAt"'

const findOrder = `SELECT ${columns} FROM orders WHERE id = $1`

const sumOrders = 'SELECT coalesce(sum(quantity), 0)::integer AS total FROM orders WHERE customer = $1'

// Inserts the order and its event atomically. A repeated idempotency key returns the existing order.
const placeOrder = `
WITH begun AS MATERIALIZED (
  SELECT epoch::integer, region FROM firedrill.begin_write()
), placed AS (
  INSERT INTO orders (idempotency_key, customer, item, quantity) SELECT $1, $2, $3, $4 FROM begun
  ON CONFLICT (idempotency_key) DO UPDATE SET touched_at = now()
  RETURNING ${columns}, xmax = 0 AS "isNew"
), event AS (
  INSERT INTO outbox (order_id, payload) SELECT id, to_jsonb(placed) - 'isNew'::text FROM placed WHERE "isNew"
)
SELECT placed.id, begun.region, begun.epoch, "isNew", (customer, item, quantity) = ($2, $3, $4) AS "isSame" FROM placed, begun`

/** A connection's first write is slow: Postgres loads tables and functions. This loads them, and writes nothing. */
export const warmUpSql = `EXPLAIN (GENERIC_PLAN) ${placeOrder}; SELECT firedrill.begin_write() WHERE pg_is_in_recovery()`

export function createShop({ reads, writes }: Pools): FastifyInstance {
  const shop = fastify({
    routerOptions: { maxParamLength: 500 },
    ajv: { customOptions: { coerceTypes: false, removeAdditional: false } },
  })

  shop.get('/livez', () => ({ alive: true }))

  shop.get<{ Params: { id: string } }>('/orders/:id', { schema: { params } }, async ({ params: { id } }, reply) => {
    const { rows } = await reads.query<Order>({ name: 'find-order', text: findOrder, values: [id] })
    if (rows[0] === undefined) return reply.code(404).send({ message: `there is no order ${id}` })
    return reply.header('cache-control', 'max-age=60').send(rows[0])
  })

  // Not cacheable, because every new order changes the total.
  shop.get<{ Params: { customer: string } }>('/customers/:customer/total', async ({ params: { customer } }, reply) => {
    const { rows } = await reads.query<OrderTotal>({ name: 'sum-orders', text: sumOrders, values: [customer] })
    return reply.send(rows[0])
  })

  shop.post<{ Body: OrderRequest }>('/orders', { schema: { body } }, async (request, reply) => {
    const { customer, item, quantity } = request.body
    const values = [request.headers['idempotency-key'], customer, item, quantity]
    const { isNew, isSame, ...order } = await write<OrderReply & { isNew: boolean; isSame: boolean }>(
      await writes.connect().catch(throwUnavailable),
      { name: 'place-order', text: placeOrder, values },
    )
    if (!isSame) return reply.code(409).send({ message: 'this idempotency key belongs to another order' })
    return reply.code(isNew ? 201 : 200).send(order)
  })

  addItems(shop, { reads, writes })
  return shop
}
