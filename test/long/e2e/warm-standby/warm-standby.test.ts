// Warm standby. This world also covers attachments, which saves starting another one.
import assert from 'node:assert/strict'
import { hash, randomBytes, randomUUID } from 'node:crypto'
import { after, before, test } from 'node:test'
import { attachmentPath, contentDigest, maxRequestBodyBytes } from '#protocol/reference/attachments.ts'
import { journal as journalShape } from '#protocol/journal.ts'
import { orderReply } from '#protocol/reference/order.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { requestGate } from '#test/rigs/request-gate.ts'
import { assertRto, partitionAt, shortDrill } from '#test/rigs/short-drill.ts'
import { releaseSharedWorld, sharedWorldName, acquireSharedWorld } from '#test/rigs/take-world.ts'

let world: DockerWorld

before(async () => {
  world = await acquireSharedWorld('--pattern', 'warm-standby', '--set', 'attachments=true')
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

void test('a standby takes over without data loss, and is scaled down again after the failback', async () => {
  // A standby has a tenth of a core per service.
  const light = ['load.rate=10/s', 'steady-state-hypothesis.p99=<= 3s', 'method[8].hold=3s']
  const settings = [...shortDrill, partitionAt(1), ...light, 'topology.attachments=true'].flatMap((each) => [
    '--set',
    each,
  ])
  const { stdout, stderr } = await firedrill(
    'run',
    'region-loss',
    '--world',
    sharedWorldName,
    '--seed',
    '1',
    '--json',
    '--no-dashboard',
    ...settings,
  )
  assert.notEqual(stdout, '', stderr)
  const { rto, rpo, splitBrain, epochs, checks, interruption, drill } = journalShape.parse(JSON.parse(stdout))
  assert.equal(interruption, null)
  assertRto({ rto, drill }, 20_000)
  assert.match(epochs.map(({ region }) => region).join(), /^a,[bc],a$/)
  const lost = ['postgres', 'kafka', 'redis', 'objects'].map((store) => rpo[store]?.lostCount)
  assert.deepEqual([lost, splitBrain.count], [[0, 0, 0, 0], 0], drill)
  for (const check of ['the world equals a fresh one', 'stores of all regions agree'])
    assert.equal(checks.find((each) => each.name === check)?.status, 'pass', `${drill}: ${check}`)
})
