// Selection of scrape targets, and reporting of targets that are down.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { referenceTopology } from '#services/shared/reference/topology.ts'
import { createFakeWorld, type FakeWorld } from '#test/fixtures/fake-world.ts'
import { b } from '#test/fixtures/layouts.ts'
import { renderWorldMetrics } from './world-metrics.ts'
import { overrideGateway } from '#test/fixtures/override-gateway.ts'

/** Gates in a fake world never respond, so every scraped gate is reported as down. */
function withDormantB(): FakeWorld {
  const world = { ...createFakeWorld(), topology: referenceTopology.parse({ pattern: 'pilot-light' }) }
  world.orders.push({ id: 1, region: b, size: 'standby', epoch: 1, orderedNs: '0', doneNs: '1' })
  return world
}

async function downOf(world: FakeWorld, service: string): Promise<readonly (string | undefined)[]> {
  const page = await renderWorldMetrics(world, '/no-such-drills')
  const down = new RegExp(`^firedrill_scrape_up\\{service="${service}",site="(\\w*)".* 0$`, 'gm')
  return [...page.matchAll(down)].map(([, site]) => site)
}

void test('a dormant container is not reported as down, but other containers in its region are', async () => {
  assert.deepEqual(await downOf(withDormantB(), 'gate'), ['a', 'c'])
  assert.deepEqual(await downOf(withDormantB(), 'postgres'), ['a', 'b', 'c'])
})

void test('all services are scraped if the WAN is down', async () => {
  const world = withDormantB()
  world.wanState.isDead = true
  assert.deepEqual(await downOf(world, 'gate'), ['a', 'b', 'c'])
})

void test('a hanging WAN does not block the scrape', { timeout: 30_000 }, async () => {
  const world = withDormantB()
  const wan: FakeWorld['gateway']['wan'] = (call) =>
    call.path === '/provisioner' ? new Promise(() => {}) : world.gateway.wan(call)
  // Keeps the process alive, as a real open socket would.
  using _socket = setInterval(() => {}, 1000)
  assert.deepEqual(await downOf({ ...world, ...overrideGateway(world, { wan }) }, 'gate'), ['a', 'b', 'c'])
})
