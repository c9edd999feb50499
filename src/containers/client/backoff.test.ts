import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Backoff } from './backoff.ts'

void test('a kind of request that only times out is thinned out until one is answered', () => {
  const backoff = new Backoff(10)
  const admitted = (kind: 'read' | 'write') =>
    Array.from({ length: 20 }, (_, index) => 100 * index).filter((atMs) => backoff.admit(kind, atMs)).length
  backoff.timedOut('write', -3000)
  assert.equal(admitted('write'), 20)
  backoff.answered('read')
  backoff.timedOut('write', 0)
  assert.deepEqual([admitted('write'), admitted('read')], [5, 20])
  backoff.answered('write')
  assert.equal(admitted('write'), 20)
})
