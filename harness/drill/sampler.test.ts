import assert from 'node:assert/strict'
import { test } from 'node:test'
import { dataSetsOf } from '#harness/registry.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { MachineLoad } from './machine-load.ts'
import { takeSample } from './sampler.ts'
import '#cli/stacks.ts'

void test('takes no sample and defers the machine reading while the WAN is unreachable', async (context) => {
  const world = createFakeWorld()
  const machine = new MachineLoad()
  const read = context.mock.method(machine, 'read')
  world.wanState.isDead = true
  assert.equal(await takeSample(world, dataSetsOf(world.topology)[0], machine), null)
  assert.equal(read.mock.callCount(), 0)
  world.wanState.isDead = false
  assert.notEqual(await takeSample(world, dataSetsOf(world.topology)[0], machine), null)
  assert.equal(read.mock.callCount(), 1)
})
