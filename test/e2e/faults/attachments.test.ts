// The attachment API. test/long/e2e/warm-standby covers attachments during a failover.
import assert from 'node:assert/strict'
import { hash, randomBytes, randomUUID } from 'node:crypto'
import { after, before, test } from 'node:test'
import { attachmentPath, contentDigest, maxRequestBodyBytes } from '#services/shared/reference/attachments.ts'
import { orderReply } from '#services/shared/reference/order.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { requestGate } from '#test/rigs/request-gate.ts'
import { releaseSharedWorld } from '#test/rigs/take-world.ts'
import { acquireFaultWorld } from '#test/rigs/fault-world.ts'

let world: DockerWorld

before(async () => {
  world = await acquireFaultWorld()
})
after(releaseSharedWorld)

const put = (id: string, body: Buffer, digestOf = body) =>
  requestGate(world, a, 'PUT', attachmentPath(id), body, {
    'content-type': 'image/png',
    'content-digest': contentDigest(hash('sha256', digestOf)),
  })

void test('an attachment is stored once, refused with a wrong checksum, and read byte for byte in every region', async () => {
  const order = Buffer.from(JSON.stringify({ customer: 'Ada', item: 'lamp', quantity: 1 }))
  const placed = await requestGate(world, a, 'POST', '/orders', order, { 'content-type': 'application/json' })
  const { id } = orderReply.parse(JSON.parse(String(placed.body)))
  const [content, other] = [randomBytes(maxRequestBodyBytes), randomBytes(10)]

  const wrong = await put(id, other, content)
  assert.equal(wrong.status, 400)
  assert.match(String(wrong.body), /content-digest: expected sha-256=.*found sha-256=/)
  assert.equal((await requestGate(world, a, 'GET', attachmentPath(id))).status, 404)
  const statuses = []
  for (const [to, body] of [
    [randomUUID(), content],
    [id, content],
    [id, content],
    [id, other],
  ] as const)
    statuses.push((await put(to, body)).status)
  assert.deepEqual(statuses, [404, 201, 200, 409])
  for (const region of [a, b, c])
    assert.deepEqual((await requestGate(world, region, 'GET', attachmentPath(id))).body, content)
})
