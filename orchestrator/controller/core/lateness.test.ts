import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LatenessTracker } from './lateness.ts'

test('reports the maximum lateness of the last second', () => {
  const lateness = new LatenessTracker()
  assert.equal(lateness.observe(0, 0), 0)
  assert.equal(lateness.observe(25, 0), 0)
  assert.equal(lateness.observe(250, 200), 200)
  assert.equal(lateness.observe(275, 0), 200)
  let last = 0
  for (let now = 300; now <= 1400; now += 25) last = lateness.observe(now, 0)
  assert.equal(last, 0)
})

test('ignores timer jitter', () => {
  const lateness = new LatenessTracker()
  lateness.observe(0, 0)
  assert.equal(lateness.observe(31, 6), 0)
})
