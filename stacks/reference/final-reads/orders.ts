// Describes where the stores keep orders, and reads a drill's orders from the final primary.
import { order, ordersTopic, redisKeys } from '#services/shared/reference/order.ts'
import type { Entity } from './entity.ts'
import type { FinalRead } from './final-reads.ts'
import type { Row } from './region-postgres.ts'

export const orderEntity: Entity = {
  noun: 'order',
  table: 'orders',
  outboxColumn: 'order_id',
  columns: 'customer, item, quantity, id, region, epoch::integer AS epoch, created_at AS "createdAt"',
  shape: order,
  topic: ordersTopic,
  projection: { prefix: redisKeys.projection(''), field: 'order' },
}

const rowsAtATime = 10_000

export const readOrders: FinalRead = async (postgres, drill) => {
  const ids = new Set<string>()
  const keys = new Set<string>()
  const prefix = `${drill}-`
  for (let after: string | null = null; ;) {
    const where = after === null ? '' : 'AND id > $2::uuid'
    const text: string = `SELECT id::text AS id, idempotency_key AS key FROM orders
      WHERE starts_with(idempotency_key, $1) ${where} ORDER BY id LIMIT ${rowsAtATime}`
    const rows: readonly Row[] = await postgres.query(text, after === null ? [prefix] : [prefix, after])
    for (const { id, key } of rows) {
      ids.add(String(id))
      keys.add(String(key))
      after = String(id)
    }
    if (rows.length < rowsAtATime) return { ids, keys }
  }
}
