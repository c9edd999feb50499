import assert from 'node:assert/strict'
import { test } from 'node:test'
import { injectFault } from '#chaos/inject.ts'
import { parseFault } from '#chaos/fault-schema.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { plainStack, plainTopology as topology } from '#test/fixtures/plain-stack.ts'
import { watchRivalPrimaries } from './recovery-wait.ts'

void test('a wait is hopeless once two primaries have persisted without a fault', async ({ mock }) => {
  const world = createFakeWorld(topology)
  let [nowMs, roles] = [0, ['primary', 'primary']]
  mock.method(performance, 'now', () => nowMs)
  mock.method(plainStack, 'roles', async () => ({ members: roles.map((role) => ({ role })) }))
  const isHopeless = watchRivalPrimaries(world)
  const after = (ms: number): Promise<boolean> => {
    nowMs += ms
    return isHopeless()
  }
  assert.deepEqual([await after(0), await after(20_000), await after(10_000)], [false, false, true])
  roles = ['standby', 'primary']
  assert.equal(await after(0), false)
  roles = ['primary', 'primary']
  await injectFault(world, 'drill', parseFault({ id: 'cut', kind: 'partition', target: `region ${topology.home}` }))
  assert.deepEqual([await after(0), await after(60_000)], [false, false])
})
