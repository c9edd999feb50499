import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Disk } from '#schema/topology/disks.ts'
import { referenceTopology } from '#services/shared/reference/topology.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { b } from '#test/fixtures/layouts.ts'
import { parseFault } from '../fault-schema.ts'
import { healFault, injectFault, proveFault } from '../inject.ts'
import { faultOf } from '../library.ts'

const topology = referenceTopology.parse({ disks: '1GiB' })
const redis = { service: 'redis', site: b }
const app = { service: 'app', site: b }
const spec = (kind: string, target = 'redis.b') => parseFault({ id: kind, kind, target })

for (const [kind, expected] of Object.entries({
  'disk-full': ['fill', 'free', 'start'],
  'disk-stall': ['freeze', 'thaw', 'start'],
  'disk-error': ['cut', 'kill', 'restore', 'start'],
  'disk-loss': ['kill', 'wipe', 'start'],
}))
  void test(`${kind} acts in order, and a repeated heal neither kills nor erases`, async () => {
    const world = createFakeWorld(topology)
    const { entry } = await injectFault(world, 'drill', spec(kind))
    assert.match(await proveFault(world, entry), /\/data of redis\.b/)
    assert.equal(await faultOf(topology, kind).isHealed(world, entry), null)
    await healFault(world, entry)
    const actions = world.done.splice(0).filter((line) => line.endsWith(' redis.b'))
    assert.deepEqual(
      actions.map((line) => line.split(' ')[0]),
      expected,
    )
    await faultOf(topology, kind).heal(world, entry)
    assert.doesNotMatch(world.done.join(), /kill|wipe/)
  })

void test('a stall that something else has ended is detected', async () => {
  const world = createFakeWorld(topology)
  const { entry } = await injectFault(world, 'drill', spec('disk-stall'))
  const probe = () => faultOf(topology, 'disk-stall').probeEnded?.(world, entry)
  assert.equal(await probe(), null)
  await world.disks.thaw([redis])
  assert.equal(await probe(), '/data of redis.b is healthy, not frozen')
  await assert.rejects(proveFault(world, entry), /not frozen/)
})

void test('faults that would end a stall are refused', async () => {
  const world = createFakeWorld(topology)
  await injectFault(world, 'drill', spec('disk-stall'))
  for (const other of [spec('disk-full'), spec('container-pause'), spec('power-loss', 'region b')])
    await assert.rejects(injectFault(world, 'drill', other), /damages? the disk of redis\.b/)
})

function worldWith(...disks: readonly Disk[]) {
  const world = createFakeWorld(topology)
  return { ...world, disks: { ...world.disks, list: async () => disks } }
}

const own = { name: 'data', path: '/data', users: [redis] }
const shared = { name: 'conf', path: '/conf', users: [redis, app] }
const sharedCopy = { ...shared, isCopy: true }

void test('a fault that would miss the data, or damage another service, changes nothing', async () => {
  for (const [world, message] of [
    [createFakeWorld(), /disks: 1GiB/],
    [worldWith(), /redis\.b has no writable volume/],
    [worldWith(sharedCopy), /redis\.b shares \/conf with app\.b/],
    [worldWith(own, shared), /redis\.b shares \/conf with app\.b/],
  ] as const) {
    await assert.rejects(injectFault(world, 'drill', spec('disk-loss')), message)
    assert.deepEqual([world.ledger, world.stateOf('redis.b')], [[], 'running'])
  }
})

void test('the evidence names a shared folder that was spared', async () => {
  const world = worldWith(own, sharedCopy)
  const { entry } = await injectFault(world, 'drill', spec('disk-loss'))
  assert.match(
    await proveFault(world, entry),
    /erased \/data of redis\.b; spared the shared \/conf of redis\.b, app\.b$/,
  )
})
