import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:net'
import { createInterface } from 'node:readline'
import { test } from 'node:test'
import { type GateReadiness, parseReadiness } from '#schema/steering/readiness.ts'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { ReadinessFeed } from './readiness-feed.ts'

void test('a subscriber gets the state at once, at each change, and otherwise only at its heartbeat', async ({
  mock,
}) => {
  mockTimers(mock, { apis: ['setInterval'] })
  const state = new Map<string, GateReadiness>([
    ['orders', { writable: false, reads: 'fresh' }],
    ['stock', { writable: false, reads: 'none' }],
  ])
  using feed = new ReadinessFeed(() => state)
  const socket = connect(await feed.listen(0), '127.0.0.1')
  socket.write('900\n')
  const lines = createInterface(socket)[Symbol.asyncIterator]()
  const expectState = async (message: string): Promise<void> =>
    assert.deepEqual(parseReadiness(String((await lines.next()).value)), state, message)

  await expectState('initial state')
  feed.publish()
  state.set('orders', { writable: true, reads: 'fresh' })
  feed.publish()
  await expectState('a change, without waiting for a tick')
  mock.timers.tick(900)
  await expectState('one heartbeat in three ticks')
  state.set('orders', { writable: false, reads: 'stale' })
  mock.timers.tick(300)
  await expectState('an expiry, at the next tick')
})

void test('an oversized request closes the connection', async () => {
  using feed = new ReadinessFeed(() => new Map())
  const socket = connect(await feed.listen(0), '127.0.0.1')
  socket.write('9'.repeat(100))
  await once(socket.resume(), 'close')
  assert.equal(socket.bytesRead, 0)
})
