import assert from 'node:assert/strict'
import { test } from 'node:test'
import { lagOf } from './objects.ts'

/** Arrival times one second apart, each delayed by `lagMs`. */
const arrived = (count: number, lagMs: (index: number) => number = () => 0): Map<string, number> =>
  new Map(Array.from({ length: count }, (_, index) => [`order-${index}`, 1000 * index + lagMs(index)]))

void test('lag percentiles cover all replicas', () => {
  const copies = [arrived(100, (index) => index + 1), arrived(100, (index) => index + 101)]
  assert.deepEqual(lagOf(arrived(100), copies), { p50Ms: 100, p99Ms: 198, maxMs: 200 })
})

void test('the lag is unknown if an object is missing or there are too few', () => {
  assert.equal(lagOf(arrived(100), [arrived(100), arrived(99)]), null)
  assert.equal(lagOf(arrived(99), [arrived(99)]), null)
})

void test('the lag is unknown, not 0, without replicas', () => {
  assert.equal(lagOf(arrived(100), []), null)
})
