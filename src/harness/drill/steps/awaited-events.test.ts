import assert from 'node:assert/strict'
import { test } from 'node:test'
import { dataSetsOf } from '#harness/registry.ts'
import { recordOf } from '#test/fixtures/histories.ts'
import { plainStack, plainTopology } from '#test/fixtures/plain-stack.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { AwaitedEvents } from './awaited-events.ts'
import type { Collector } from '../collect/collector.ts'

void test('a sample that is never completed is recorded with its unmet conditions', async ({ mock }) => {
  const runbook = { ...recordOf([[0, { hold: '5s' }]], []).runbook, topology: plainTopology }
  const events = new AwaitedEvents(
    createFakeWorld(plainTopology),
    { loads: [{ runbook }], clock: { now: async () => ({ atNs: 8_000_000_000n }) } } as unknown as Collector,
    (areas) => areas,
  )
  let nowMs = 0
  mock.method(performance, 'now', () => nowMs)
  mock.method(events, 'missingForSteadyState', async () => {
    nowMs += 3_600_000
    return ['eu has not recovered']
  })
  assert.deepEqual(await events.waitForSample([0n], new AbortController().signal, () => {}), {
    finalWait: { changedNs: '0', fromNs: '8000000000' },
    unmetAtEnd: ['eu has not recovered'],
  })
})

void test('a hold ends early only after a new primary has taken over, and not in front of an app', async ({ mock }) => {
  const runbook = { ...recordOf([[0, { hold: '5s' }]], []).runbook, topology: plainTopology }
  const clock = { now: async () => ({ atNs: 1n }) }
  const load = { runbook, dataSet: dataSetsOf(plainTopology)[0], endedSince: () => [] }
  const collector = { loads: [load], clock, catchUp: async () => {} } as unknown as Collector
  const events = new AwaitedEvents(createFakeWorld(plainTopology), collector, (areas) => areas)
  mock.method(events, 'missingForSteadyState', async () => [])
  const before = { atNs: 0n, epochs: [0], primaries: ['old'] }
  const endsEarly = async (): Promise<boolean> => {
    const timers = mock.method(globalThis, 'setTimeout', (resume: () => void) => setImmediate(resume))
    await events.holdUntilRecovered(7000, new AbortController().signal, () => {}, { before, disturbedNs: 0n })
    timers.mock.restore()
    return timers.mock.calls.every((call) => call.arguments.at(1) === 0)
  }
  assert.equal(await endsEarly(), false)

  const members = [{ service: 'new', site: plainTopology.home, role: 'primary' }]
  mock.method(plainStack, 'roles', async () => ({ members }))
  await events.checkFor('failover-complete', before, 0n)()
  assert.equal(await endsEarly(), true)

  const services = plainStack.services(plainTopology).map((service) => ({ ...service, sendsTo: 'app' }))
  mock.method(plainStack, 'services', () => services)
  assert.equal(await endsEarly(), false)
})
