import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runOf } from '#test/fixtures/comparisons.ts'
import { formatCostRatio, isCostWithinNoise, isRtoWithinNoise } from './differences.ts'

void test('a cost ratio needs two known costs and a baseline above zero', () => {
  assert.equal(formatCostRatio(35, 20), '1.75x')
  assert.deepEqual([formatCostRatio(null, 20), formatCostRatio(20, null)], ['unknown', 'unknown'])
  assert.equal(formatCostRatio(20, 0), 'n/a')
})

void test('known costs up to 10 % apart are within noise, in either order', () => {
  assert.deepEqual([isCostWithinNoise(100, 110), isCostWithinNoise(110, 100)], [true, true])
  assert.deepEqual([isCostWithinNoise(100, 111), isCostWithinNoise(111, 100)], [false, false])
  assert.equal(isCostWithinNoise(null, null), false)
})

void test('RTOs are within noise if their ranges overlap, including the measurement error', () => {
  const runs = [runOf(1000), runOf(2000)]
  assert.equal(isRtoWithinNoise(runs, [runOf(1500)]), true)
  assert.equal(isRtoWithinNoise(runs, [runOf(2100)]), false)
  assert.equal(isRtoWithinNoise(runs, [runOf(900)]), false)
  assert.equal(isRtoWithinNoise(runs, [runOf(2100, { resolutionMs: 100 })]), true)
})

void test('an unknown RTO or a failure to recover is never within noise', () => {
  assert.equal(isRtoWithinNoise([runOf(null)], [runOf(null)]), false)
  assert.equal(isRtoWithinNoise([runOf(1000)], [runOf(1000), runOf(null, { stillOutMs: 9000 })]), false)
})
