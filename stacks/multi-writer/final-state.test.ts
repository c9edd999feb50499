import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkMerged, type RegionResult } from './final-state.ts'

const status = (count: number) => ({
  region: 'b',
  unmerged: { count, latest: [{ key: 'cart:1', reason: 'it threw' }] },
})
const result = (before: number, after: number) => ({ before: status(before), after: status(after) }) as RegionResult

test('a new unmerged change fails the drill, even if another region is unreadable', () => {
  const { status, reason } = checkMerged([result(1, 3)], ['app.c is down'])
  assert.deepEqual([status, reason], ['fail', 'region b keeps 2 unmerged changes, such as cart:1: it threw'])
})

test('the changes of earlier drills are ignored, and an unreadable region is unknown', () => {
  assert.equal(checkMerged([result(3, 3)], []).status, 'pass')
  assert.equal(checkMerged([result(3, 3)], ['app.c is down']).status, 'unknown')
})
