// Routes for the shared workloads (services/shared/reference/items.ts).
import type { FastifyInstance } from 'fastify'
import { z } from 'zod'
import { itemsRequest, type ItemsRequest } from '#services/shared/reference/items.ts'
import type { Pools } from './pools.ts'
import { throwUnavailable, write } from './write.ts'

type Route = { Params: { key: string }; Body: ItemsRequest }

const body = z.toJSONSchema(itemsRequest, { target: 'draft-7' })
const readLocal = `SELECT current_setting('firedrill.region') AS region, read_items($1) AS items`
/** The commit proves that this node was still the primary, and that a quorum has everything that was read. */
const readCommitted = `
SELECT gen_random_uuid() AS id, region, epoch::integer, read_items($1) AS items FROM firedrill.begin_write()`
const writeItems = 'SELECT write_id AS id, region, epoch, old_items AS items FROM write_items($1, $2, $3, $4)'

export function addItems(shop: FastifyInstance, { reads, writes }: Pools): void {
  shop.get<Route>('/items/:key', async ({ params: { key } }, reply) => {
    const { rows } = await reads.query({ name: 'read-local', text: readLocal, values: [key] })
    return reply.send(rows[0])
  })

  shop.post<Route>('/items/:key', { schema: { body } }, async (request, reply) => {
    const { key } = request.params
    const { action, items } = request.body
    const values = [request.headers['idempotency-key'], key, action, JSON.stringify(items)]
    const statement =
      action === 'read'
        ? { name: 'read-committed', text: readCommitted, values: [key] }
        : { name: 'write-items', text: writeItems, values }
    return reply.send(await write(await writes.connect().catch(throwUnavailable), statement))
  })
}
