import assert from 'node:assert/strict'
import { test } from 'node:test'
import { recordBoundary } from './wal-records.ts'

void test('an offset inside a record is rounded up to the next record, also across pages', () => {
  const segment = new DataView(new ArrayBuffer(2 * 8192))
  // The 10-byte rest of a record, a short record, one that ends on the second page, and one that ends in the next segment.
  const lengths = { 16: 10, 56: 34, 96: 8196, 8208: 100, 8320: 9000 }
  for (const [offset, length] of Object.entries(lengths)) segment.setUint32(Number(offset), length, true)
  const boundaries = { 0: 56, 56: 56, 57: 96, 97: 8320, 8192: 8320, 8320: 8320, 8321: 16_384, 20_000: 16_384 }
  for (const [offset, end] of Object.entries(boundaries)) assert.equal(recordBoundary(segment, Number(offset)), end)
})

void test('the search ends at the unused part of a switched segment', () => {
  assert.equal(recordBoundary(new DataView(new ArrayBuffer(8192)), 500), 40)
})
