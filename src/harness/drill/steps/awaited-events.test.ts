import assert from 'node:assert/strict'
import { test } from 'node:test'
import { recordOf } from '#test/fixtures/histories.ts'
import { plainTopology } from '#test/fixtures/plain-stack.ts'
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
