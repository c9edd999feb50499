import assert from 'node:assert/strict'
import { test } from 'node:test'
import { injectFault } from '#chaos/inject.ts'
import { parseFault } from '#chaos/fault-schema.ts'
import { dataSetsOf } from '#extensions/registry.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { plainStack, plainTopology as topology } from '#test/fixtures/plain-stack.ts'
import { monitorExitedMembers, monitorRivalPrimaries, timeSpentOnResyncMs } from './recovery-wait.ts'

void test('a wait is hopeless once two primaries have persisted without a fault', async ({ mock }) => {
  const world = createFakeWorld(topology)
  let [nowMs, roles] = [0, ['primary', 'primary']]
  mock.method(performance, 'now', () => nowMs)
  mock.method(plainStack, 'roles', async () => ({ members: roles.map((role) => ({ role })) }))
  const isHopeless = monitorRivalPrimaries(world)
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

void test('a wait is hopeless once every member has exited for 10 s', async ({ mock }) => {
  const world = createFakeWorld(topology)
  const members = ['one', 'two'].map((service) => ({ service, site: topology.home, role: 'down' }))
  let nowMs = 0
  mock.method(performance, 'now', () => nowMs)
  mock.method(plainStack, 'roles', async () => ({ members }))
  const isHopelessAfter = async (ms: number, ...states: string[]): Promise<boolean> => {
    mock.method(world, 'containers', async () => members.map((member, index) => ({ ...member, state: states[index] })))
    const isHopeless = monitorExitedMembers(world, dataSetsOf(topology)[0])
    await isHopeless()
    nowMs += ms
    return isHopeless()
  }
  assert.equal(await isHopelessAfter(9000, 'exited', 'exited'), false)
  assert.equal(await isHopelessAfter(10_000, 'exited', 'exited'), true)
  assert.equal(await isHopelessAfter(60_000, 'exited', 'restarting'), false)
})

void test('a wait for the replicas that has timed out is not repeated, unless something has changed since', () => {
  const runbook = { method: [{ heal: 'outage' }, { 'wait-for': { event: 'resynced' } }], rollback: [] } as never
  const spentMs = (failed: string | null, healedNs: bigint) => {
    const wait = { at: 'method[1]', kind: 'wait-for', action: null, failed, fromNs: '2000000000', toNs: '182000000000' }
    const faults = { isolating: [{ areas: [], background: false, endNs: healedNs }] }
    return timeSpentOnResyncMs(runbook, { changes: { faults, steps: [wait], disturbedNs: 0n } as never })
  }
  assert.equal(spentMs('timed out', 1_000_000_000n), 180_000)
  assert.equal(spentMs('timed out', 183_000_000_000n), 0)
  assert.equal(spentMs(null, 1_000_000_000n), 0)
})
