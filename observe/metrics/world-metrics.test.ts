// Who is asked for metrics, and who is told to be down.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { topology } from '#protocol/topology.ts'
import { createFakeWorld, type FakeWorld } from '#test/fixtures/fake-world.ts'
import { b } from '#test/fixtures/layouts.ts'
import { renderWorldMetrics } from './world-metrics.ts'

/** No gate of a fake world answers. */
function withDormantB(): FakeWorld {
  const world = { ...createFakeWorld(), topology: topology.parse({ pattern: 'pilot-light' }) }
  world.orders.push({ id: 1, region: b, size: 'standby', epoch: 1, orderedNs: '0', doneNs: '1' })
  return world
}

async function downOf(world: FakeWorld, service: string): Promise<readonly (string | undefined)[]> {
  const page = await renderWorldMetrics(world, '/no-such-drills')
  const down = new RegExp(`^firedrill_scrape_up\\{service="${service}",site="(\\w*)".* 0$`, 'gm')
  return [...page.matchAll(down)].map(([, site]) => site)
}

void test('a dormant container is not told to be down; the others of its region are', async () => {
  assert.deepEqual(await downOf(withDormantB(), 'gate'), ['a', 'c'])
  assert.deepEqual(await downOf(withDormantB(), 'postgres'), ['a', 'b', 'c'])
})

void test('without the WAN nothing is known to be dormant, and there is a page all the same', async () => {
  const world = withDormantB()
  world.wan.isDead = true
  assert.deepEqual(await downOf(world, 'gate'), ['a', 'b', 'c'])
})

void test('a WAN that never says what is dormant does not hold the page up', { timeout: 30_000 }, async () => {
  const world = withDormantB()
  const wan: FakeWorld['gateway']['wan'] = (call) =>
    call.path === '/provisioner' ? new Promise(() => {}) : world.gateway.wan(call)
  // As an open socket does, it keeps the process alive.
  using _socket = setInterval(() => {}, 1000)
  assert.deepEqual(await downOf({ ...world, gateway: { ...world.gateway, wan } }, 'gate'), ['a', 'b', 'c'])
})
