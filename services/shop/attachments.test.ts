import assert from 'node:assert/strict'
import { hash, randomUUID } from 'node:crypto'
import { test } from 'node:test'
import fastify from 'fastify'
import { attachmentPath, contentDigest } from '#services/shared/reference/attachments.ts'
import { addAttachments } from './attachments.ts'
import type { Pools } from './pools.ts'

for (const [fromStore, expected] of [
  [429, 429],
  [500, 503],
] as const)
  void test(`status ${fromStore} from the object store rolls an upload back with status ${expected}`, async () => {
    await using store = fastify().addHook('onRequest', async (_request, reply) =>
      reply.code(fromStore).send({ message: 'refused' }),
    )
    const [id, body] = [randomUUID(), Buffer.from('content')]
    let lastStatement: unknown
    const query = async (statement: unknown) => {
      lastStatement = statement
      return { rows: [{ id, epoch: 1, isNew: true }] }
    }
    const pools = { writes: { connect: async () => ({ query, release() {} }) } } as unknown as Pools
    await using shop = fastify()
    addAttachments(shop, pools, await store.listen({ host: '127.0.0.1', port: 0 }))
    const headers = { 'content-type': 'image/png', 'content-digest': contentDigest(hash('sha256', body)) }
    const { statusCode } = await shop.inject({ method: 'PUT', url: attachmentPath(id), headers, body })
    assert.deepEqual([statusCode, lastStatement], [expected, 'ROLLBACK'])
  })
