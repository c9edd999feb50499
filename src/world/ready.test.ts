import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { a } from '#test/fixtures/layouts.ts'
import type { ReadyOptions } from './deployment.ts'
import { waitForWorld } from './ready.ts'
import { deploymentOf } from './registry.ts'

test("an exit in a new world is reported, and interrupts the stack's wait", async (context) => {
  const world = createFakeWorld()
  const waitForever = (_world: unknown, _options: ReadyOptions) => new Promise(() => {})
  const wait = context.mock.method(deploymentOf(world.topology), 'waitUntilReady', waitForever)
  await world.kill([{ service: 'gate', site: a }])
  await assert.rejects(waitForWorld(world, { isNew: true, signal: context.signal }), /gate\.a exited/)
  assert.equal(wait.mock.calls[0]?.arguments[1]?.signal.aborted, true)
})

test('an existing world may have dormant containers', async (context) => {
  const world = createFakeWorld()
  context.mock.method(deploymentOf(world.topology), 'waitUntilReady', async () => [])
  await world.kill([{ service: 'gate', site: a }])
  await waitForWorld(world, { isNew: false, signal: context.signal })
})
