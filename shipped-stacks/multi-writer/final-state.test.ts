import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findUnmerged, type RegionResult } from './final-state.ts'

const status = (count: number) => ({
  region: 'b',
  unmerged: { count, latest: [{ key: 'cart:1', reason: 'it threw' }] },
})
const result = (before: number, after: number) => ({ before: status(before), after: status(after) }) as RegionResult

test('only the changes that this drill left unmerged are recorded', () => {
  assert.deepEqual(findUnmerged([result(1, 3), result(3, 3)]), [{ region: 'b', count: 2, example: 'cart:1: it threw' }])
})
