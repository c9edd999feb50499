import assert from 'node:assert/strict'
import { test } from 'node:test'
import { a, b, c, na } from '#test/fixtures/layouts.ts'
import { assertPassed } from '#test/rigs/assert-passed.ts'
import { assertCured, type Drill, drillInNewWorld, eventsOf } from '#test/rigs/outage-pair.ts'

const timesDown = (drill: Drill, region: string): number =>
  eventsOf(drill, 'region-down', na).filter(({ detail }) => detail?.['region'] === region).length

void test('a flapping region fails repeatedly, unless it is held down', () =>
  assertCured('region-flapping', (drill) => timesDown(drill, a) > 1))

void test('an overload spreads to both surviving regions, unless they have headroom', () =>
  assertCured('failover-overload', (drill) => timesDown(drill, b) > 0 && timesDown(drill, c) > 0))

void test('an evacuation empties the region without a failed request', async () => {
  const drill = await drillInNewWorld('evacuation', '--topology', 'multi-writer', '--set', 'stage=8s')
  assertPassed(drill)
  assert.equal(drill.steering?.changes.at(-1)?.lastRequest?.status, 'measured')
})
