import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readEvents, type ServerEvent } from './server-events.ts'

const text =
  'retry: 1000\n\nevent: state\ndata: {"number":1,"words":"äöü"}\n\n: still here\n\nevent: end\ndata: {"reason":"gone"}\n\nevent: cut\nda'
const events = [
  { name: 'state', data: '{"number":1,"words":"äöü"}' },
  { name: 'end', data: '{"reason":"gone"}' },
]

async function* inPieces(length: number): AsyncGenerator<string> {
  for (let at = 0; at < text.length; at += length) yield text.slice(at, at + length)
}

void test('parsing is independent of chunk boundaries, and ignores an incomplete event', async () => {
  for (let length = 1; length <= text.length; length += 1) {
    let pieces = 0
    const read: ServerEvent[] = []
    for await (const event of readEvents(inPieces(length), () => (pieces += 1))) read.push(event)
    assert.deepEqual(read, events, String(length))
    assert.equal(pieces, Math.ceil(text.length / length))
  }
})
