// The container list is reused until Docker reports a change.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { WorldPoller } from './poller.ts'

async function settled() {
  const world = createFakeWorld()
  const poller = new WorldPoller(world)
  const app = async () => (await poller.poll()).containers?.get('app.a')
  await app()
  await app()
  return { world, app }
}

void test('without events, only every tenth check lists the containers', async () => {
  const { world, app } = await settled()
  world.setState('app.a', 'paused')
  for (let check = 1; check < 10; check += 1) assert.equal((await app())?.state, 'running')
  assert.equal((await app())?.state, 'paused')
})

void test('a list that lags behind an event is not reused', async () => {
  const { world, app } = await settled()
  world.emit('app.a', 'die')
  await app()
  world.setState('app.a', 'exited')
  assert.equal((await app())?.state, 'exited')
})

void test('a network disconnect shows in the next check', async () => {
  const { world, app } = await settled()
  world.networks.set('app.a', [])
  world.emit('app.a', 'disconnect')
  assert.deepEqual((await app())?.networks, [])
})

void test('the list is not reused after the event stream broke', async () => {
  const { world, app } = await settled()
  world.breakEvents()
  await world.kill((await world.containers()).filter(({ name }) => name === 'app.a'))
  assert.equal((await app())?.state, 'exited')
})
