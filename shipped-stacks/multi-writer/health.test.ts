import assert from 'node:assert/strict'
import { test } from 'node:test'
import { missingChanges, type Status } from './health.ts'

const status = (region: string, seq: number, applied: Status['applied']) => ({ region, seq, applied }) as Status

test('regions must apply the earlier changes, but not those that were written since', () => {
  const earlier = [status('a', 5, {}), status('b', 2, { a: 5 })]
  assert.deepEqual(missingChanges(earlier, earlier), ['region a has not applied 2 of the changes from b'])
  assert.deepEqual(missingChanges(earlier, [status('a', 9, { b: 2 }), status('b', 4, { a: 6 })]), [])
})
