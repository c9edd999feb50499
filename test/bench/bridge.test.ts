import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compareBridges } from './bridge.ts'

const metrics = { p50Ms: 80, p99Ms: 120, cores: 0.02, memoryMb: 30, delivered: 100, lost: 0, duplicated: 0 }

void test('shows the built-in bridge relative to MirrorMaker', () => {
  const { screen, verdict } = compareBridges(50, metrics, { ...metrics, memoryMb: 300 })
  assert.match(screen, /memory per bridge, MB +30 +300 +0\.10/)
  assert.doesNotMatch(screen, /NaN/)
  assert.equal(verdict, 'pass')
})

void test('a bridge that copies nothing fails, and its lag is unknown', () => {
  const { screen, verdict } = compareBridges(50, metrics, { ...metrics, p50Ms: null, delivered: 0, lost: 100 })
  assert.match(screen, /lag p50, ms +80\.0 +unknown/)
  assert.equal(verdict, 'fail')
})
