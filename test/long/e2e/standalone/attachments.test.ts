// A region is lost together with its attachment store.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { attachmentPath } from '#services/shared/reference/attachments.ts'
import { journal as journalShape } from '#test/fixtures/journal-schema.ts'
import { loadHostConfig } from '#util/config.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { dockerOf } from '#world/docker/docker-engine.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { removeWorld } from '#world/down.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { testWorldName } from '#test/rigs/world-name.ts'
import { requestGate } from '#test/rigs/request-gate.ts'
import { resultOf } from '#schema/journal/rules.ts'

const name = testWorldName('files')
const docker = dockerOf(loadHostConfig())
let world: DockerWorld

before(async () => {
  const up = await firedrill(
    'up',
    '--set',
    'attachments=true',
    '--set',
    'disks=1GiB',
    '--world',
    name,
    '--no-dashboard',
  )
  assert.equal(up.exitCode, 0, up.stderr)
  world = await openWorldOn(docker, name)
})

after(async () => {
  world?.gateway.close()
  await removeWorld(docker, name)
})

void test('attachments that only the lost store had are reported and really missing, and the store is replicated again', async () => {
  const set = ['objectives={}', 'load.rate=10/s', 'steady-state-hypothesis.p99=<= 3s'].flatMap((assignment) => [
    '--set',
    assignment,
  ])
  const { stdout, stderr } = await firedrill('run', 'objects-lost', '--world', name, '--seed', '1', '--json', ...set)
  assert.notEqual(stdout, '', stderr)
  const { rpo, lost, rules, interruption, drill } = journalShape.parse(JSON.parse(stdout))
  assert.deepEqual([interruption, rpo['postgres']?.lostCount, rpo['kafka']?.lostCount], [null, 0, 0], drill)
  assert.ok((rpo['objects']?.lostCount ?? 0) > 0, drill)
  assert.equal(lost['objects']?.length, 3 * (rpo['objects']?.lostCount ?? 0))
  assert.equal(resultOf({ rules }, 'stores-agree').status, 'pass', drill)

  const files = await Promise.all(
    [a, b, c].map(async (site) => {
      const argv = ['find', '/var/lib/firedrill/objects/buckets/attachments/orders', '-type', 'f', '-printf', '%f\\n']
      return (await world.exec({ site, service: 'objects' }, argv)).stdout.split('\n').toSorted().join()
    }),
  )
  assert.deepEqual(files, [files[1], files[1], files[1]])
  for (const { id: orderId } of lost['objects'] ?? []) assert.ok(!files[0]?.includes(orderId), orderId)
  const { id: orderId = '' } = lost['objects']?.[0] ?? {}
  assert.equal((await requestGate(world, a, 'GET', `/orders/${orderId}`)).status, 200)
  assert.equal((await requestGate(world, a, 'GET', attachmentPath(orderId))).status, 503)
})
