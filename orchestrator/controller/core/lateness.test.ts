import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Lateness } from './lateness.ts'

test('the worst lateness of the last second is told, and forgotten after it', () => {
  const lateness = new Lateness()
  assert.equal(lateness.observe(0, 0), 0)
  assert.equal(lateness.observe(25, 0), 0)
  assert.equal(lateness.observe(250, 200), 200)
  assert.equal(lateness.observe(275, 0), 200)
  let last = 0
  for (let now = 300; now <= 1400; now += 25) last = lateness.observe(now, 0)
  assert.equal(last, 0)
})

test("the timer's own grain is no lateness", () => {
  const lateness = new Lateness()
  lateness.observe(0, 0)
  assert.equal(lateness.observe(31, 6), 0)
})
