// Attachments for real: the API through a gate, and a region that is lost with its store. No figure of speed is judged.
import assert from 'node:assert/strict'
import { hash, randomBytes, randomUUID } from 'node:crypto'
import { after, before, test } from 'node:test'
import { request } from 'undici'
import { attachmentPath, contentDigest, largestBodyBytes } from '#protocol/attachments.ts'
import { journal as journalShape } from '#protocol/journal.ts'
import { orderReply } from '#protocol/order.ts'
import { ports, type Region } from '#protocol/sites.ts'
import { loadHostConfig } from '#runtime/config.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { dockerOf } from '#world/docker/docker-engine.ts'
import { type DockerWorld, openWorldOn } from '#world/docker/docker-world.ts'
import { removeWorld } from '#world/down.ts'
import { firedrill } from '../rigs/firedrill.ts'
import { testWorldName } from '../rigs/world-name.ts'

const name = testWorldName('files')
const docker = dockerOf(loadHostConfig())
let world: DockerWorld

before(async () => {
  const up = await firedrill('up', '--set', 'attachments=true', '--world', name, '--no-dashboard')
  assert.equal(up.exitCode, 0, up.stderr)
  world = await openWorldOn(docker, name)
})

after(async () => {
  world?.gateway.close()
  await removeWorld(docker, name)
})

async function ask(region: Region, method: 'GET' | 'POST' | 'PUT', path: string, body: Buffer | null = null, own = {}) {
  const headers = { 'idempotency-key': randomUUID(), ...own }
  const options = { dispatcher: world.gateway.tunnels, method, headers, body }
  const answer = await request(`http://gate.${region}:${ports.app}${path}`, options)
  return { status: answer.statusCode, body: Buffer.from(await answer.body.bytes()) }
}

const put = (id: string, body: Buffer, digestOf = body) =>
  ask(a, 'PUT', attachmentPath(id), body, {
    'content-type': 'image/png',
    'content-digest': contentDigest(hash('sha256', digestOf)),
  })

void test('an attachment is stored once, refused with a wrong checksum, and read byte for byte in every region', async () => {
  const order = Buffer.from(JSON.stringify({ customer: 'Ada', item: 'lamp', quantity: 1 }))
  const placed = await ask(a, 'POST', '/orders', order, { 'content-type': 'application/json' })
  const { id } = orderReply.parse(JSON.parse(String(placed.body)))
  const [content, other] = [randomBytes(largestBodyBytes), randomBytes(10)]

  const wrong = await put(id, other, content)
  assert.equal(wrong.status, 400)
  assert.match(String(wrong.body), /content-digest: expected sha-256=.*saw sha-256=/)
  assert.equal((await ask(a, 'GET', attachmentPath(id))).status, 404)
  const statuses = []
  for (const [to, body] of [
    [randomUUID(), content],
    [id, content],
    [id, content],
    [id, other],
  ] as const)
    statuses.push((await put(to, body)).status)
  assert.deepEqual(statuses, [404, 201, 200, 409])
  for (const region of [a, b, c]) assert.deepEqual((await ask(region, 'GET', attachmentPath(id))).body, content)
})

void test('what a lost store alone had is listed and truly gone, and the store is filled again', async () => {
  const set = ['objectives={}', 'load.rate=10/s', 'steady-state-hypothesis.p99=<= 3s'].flatMap((each) => [
    '--set',
    each,
  ])
  const { stdout, stderr } = await firedrill('run', 'objects-lost', '--world', name, '--seed', '1', '--json', ...set)
  assert.notEqual(stdout, '', stderr)
  const { rpo, lost, checks, interruption, drill } = journalShape.parse(JSON.parse(stdout))
  assert.deepEqual([interruption, rpo.postgres.lostCount, rpo.kafka.lostCount], [null, 0, 0], drill)
  assert.ok((rpo.objects.lostCount ?? 0) > 0, drill)
  assert.equal(lost.objects.length, 3 * (rpo.objects.lostCount ?? 0))
  assert.equal(checks.find((each) => each.name === 'stores of all regions agree')?.status, 'pass', drill)

  const files = await Promise.all(
    [a, b, c].map(async (site) => {
      const argv = ['find', '/var/lib/firedrill/objects/buckets/attachments/orders', '-type', 'f', '-printf', '%f\\n']
      return (await world.exec({ site, service: 'objects' }, argv)).stdout.split('\n').toSorted().join()
    }),
  )
  assert.deepEqual(files, [files[1], files[1], files[1]])
  for (const { orderId } of lost.objects) assert.ok(!files[0]?.includes(orderId), orderId)
  const { orderId = '' } = lost.objects[0] ?? {}
  assert.equal((await ask(a, 'GET', `/orders/${orderId}`)).status, 200)
  assert.equal((await ask(a, 'GET', attachmentPath(orderId))).status, 503)
})
