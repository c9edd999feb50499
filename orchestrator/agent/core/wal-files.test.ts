import assert from 'node:assert/strict'
import { test } from 'node:test'
import { keptFrom, segmentAfter } from './wal-files.ts'

void test('WAL is there from the first file on after which none is missing, whatever its timeline', () => {
  const file = (timeline: number, id: number, segment: number): string =>
    [timeline, id, segment].map((each) => each.toString(16).toUpperCase().padStart(8, '0')).join('')
  const names = [
    '00000003.history',
    'archive_status',
    file(1, 0, 8),
    file(2, 0, 0xffe),
    file(2, 0, 0xfff),
    file(3, 1, 0),
  ]
  assert.equal(keptFrom(names, '1/42'), '0/FFE00000')
  assert.equal(keptFrom([...names, file(2, 0, 0xffd)], '1/42'), '0/FFD00000')
  assert.equal(keptFrom([file(1, 0, 8)], '0/900000'), '0/800000')
  assert.equal(keptFrom([], '0/900010'), '0/900000')
})

void test('after the last segment of 4 GiB comes the first of the next, on the same timeline', () => {
  assert.equal(segmentAfter('000000030000000000000FFE', 1), '000000030000000000000FFF')
  assert.equal(segmentAfter('000000030000000000000FFE', 2), '000000030000000100000000')
})
