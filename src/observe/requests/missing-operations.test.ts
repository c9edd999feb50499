import assert from 'node:assert/strict'
import { test } from 'node:test'
import { describeMissingOperations } from './missing-operations.ts'

void test('merges consecutive numbers into ranges, and summarizes many ranges as a count', () => {
  assert.equal(describeMissingOperations([5]), 'operation 5 was never collected')
  assert.equal(describeMissingOperations([5, 6, 7, 9]), 'operations 5 to 7, 9 were never collected')
  assert.equal(describeMissingOperations([1, 3, 5, 7, 8]), '5 of the operations 1 to 8 were never collected')
})
