import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { statusUpdate } from './core/wal-replies.ts'
import { StatusCoalescer } from './status-coalescer.ts'

/** A stream that is past its beginning, at flush position 1. */
function steadyStream({ mock }: TestContext): { coalescer: StatusCoalescer; sent: Uint8Array[] } {
  mockTimers(mock, { apis: ['setTimeout'] })
  const sent: Uint8Array[] = []
  const coalescer = new StatusCoalescer((message) => void sent.push(message))
  for (let count = 0; count < 20; count += 1) coalescer.push(statusUpdate(1n))
  assert.equal(sent.splice(0).length, 20)
  return { coalescer, sent }
}

void test('a new flush position is sent at once, and a repeated one within 100 ms', (context) => {
  const { coalescer, sent } = steadyStream(context)
  const written = statusUpdate(1n).with(13, 2)
  for (const message of [written, statusUpdate(2n), statusUpdate(2n), statusUpdate(2n)]) coalescer.push(message)
  assert.deepEqual(sent.splice(0), [statusUpdate(2n)])
  context.mock.timers.tick(100)
  assert.deepEqual(sent, [statusUpdate(2n)])
})

for (const [name, message] of [
  ['CopyDone', Uint8Array.of(99, 0, 0, 0, 4)],
  ['a request for a reply', statusUpdate(1n).fill(1, -1)],
] as const)
  void test(`${name} is sent at once and in order, as are the updates after it`, (context) => {
    const { coalescer, sent } = steadyStream(context)
    const messages = [statusUpdate(1n), message, statusUpdate(1n), statusUpdate(1n)]
    for (const queued of messages) coalescer.push(queued)
    assert.deepEqual(sent, messages)
  })

void test('nothing is sent after the connection is cut', (context) => {
  const { coalescer, sent } = steadyStream(context)
  coalescer.push(statusUpdate(1n))
  coalescer.discard()
  context.mock.timers.tick(100)
  assert.deepEqual(sent, [])
})
