import assert from 'node:assert/strict'
import { test } from 'node:test'
import { endOfWalIn, statusUpdate } from './wal-replies.ts'

/** Builds a walsender message: type, LSN, two unused fields and the payload. */
function message(type: string, lsn: bigint, rest: readonly number[]): Uint8Array {
  const bytes = new Uint8Array(25 + rest.length)
  bytes[0] = type.charCodeAt(0)
  new DataView(bytes.buffer).setBigUint64(1, lsn)
  bytes.set(rest, 25)
  return bytes
}

void test('the end LSN follows the last WAL byte of a message, and a keepalive has none', () => {
  assert.equal(endOfWalIn(message('w', 0x1_0000_0000n, [1, 2, 3])), 0x1_0000_0003n)
  assert.equal(endOfWalIn(message('k', 77n, [])), null)
})

void test('a status update reports that everything up to an LSN is written, flushed and applied', () => {
  const update = statusUpdate(77n)
  const view = new DataView(update.buffer)
  assert.deepEqual([update[0], view.getUint32(1) + 1, update[5]], ['d'.charCodeAt(0), update.length, 'r'.charCodeAt(0)])
  assert.deepEqual(
    [6, 14, 22].map((offset) => view.getBigUint64(offset)),
    [77n, 77n, 77n],
  )
})
