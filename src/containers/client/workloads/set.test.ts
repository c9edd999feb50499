import assert from 'node:assert/strict'
import { test } from 'node:test'
import { na, smallLayout } from '#test/fixtures/layouts.ts'
import { createSetWorkload } from './set.ts'

function readsOfUnknownWrite(id: string | null): number {
  const workload = createSetWorkload({ drill: 'drill' }, na, smallLayout)
  const generate = (kind: 'read' | 'write', seq: number) =>
    workload.generate({ kind, seq, pick: 0, offsetNs: 0n }, 2_000_000_000n)
  const unknown = generate('write', 0)
  workload.completed?.(unknown, { outcome: 'unknown', sentNs: 0n }, 0n)
  workload.completed?.(generate('write', 1), { outcome: 'ok', sentNs: 0n, id }, 0n)
  return [...Array(20).keys()].filter((index) => generate('read', 2 + index).key === unknown.key).length
}

test('a write with an unknown outcome is read once, unless the server assigns IDs', () => {
  assert.deepEqual([readsOfUnknownWrite(null), readsOfUnknownWrite('1')], [1, 0])
})
