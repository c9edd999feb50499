import assert from 'node:assert/strict'
import { test } from 'node:test'
import { standardLayout } from '#protocol/layout.ts'
import { arrivals } from '#runtime/arrivals.ts'
import { eu, na } from '#test/fixtures/layouts.ts'
import { createCounterWorkload } from './counter.ts'

void test('all areas write and read the same counters, and every write has a unique key', () => {
  const plan = { seed: 3, rate: 1000, reads: 0.5, durationMs: 2000 }
  const all = [na, eu].flatMap((area) => {
    const workload = createCounterWorkload({ drill: 'drill-1' }, area)
    return [...arrivals(standardLayout, plan, area)].map((arrival) => workload.generate(arrival, 0n))
  })
  const keys = (kind: string): readonly string[] => all.filter((each) => each.kind === kind).map(({ key }) => key)
  const writes = keys('write')
  assert.equal(new Set(writes).size, writes.length)
  assert.ok(writes.every((key) => key.startsWith('drill-1-')))
  assert.deepEqual(new Set(writes.map((key) => key.split('/')[0])), new Set(keys('read')))
})
