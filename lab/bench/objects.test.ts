import assert from 'node:assert/strict'
import { test } from 'node:test'
import { lagOf } from './objects.ts'

/** One each second, each so much later. */
const arrived = (count: number, lagMs: (index: number) => number = () => 0): Map<string, number> =>
  new Map(Array.from({ length: count }, (_, index) => [`order-${index}`, 1000 * index + lagMs(index)]))

void test('the lag is that of all copies together', () => {
  const copies = [arrived(100, (index) => index + 1), arrived(100, (index) => index + 101)]
  assert.deepEqual(lagOf(arrived(100), copies), { p50Ms: 100, p99Ms: 198, maxMs: 200 })
})

void test('it is unknown if one has not arrived, or there are too few', () => {
  assert.equal(lagOf(arrived(100), [arrived(100), arrived(99)]), null)
  assert.equal(lagOf(arrived(99), [arrived(99)]), null)
})

void test('it is unknown, and not 0, where no other region copies', () => {
  assert.equal(lagOf(arrived(100), []), null)
})
