// Long polls of the event log. Timers are frozen, so a wait that is not woken fails the test.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { a } from '#test/fixtures/layouts.ts'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { EventLog } from './event-log.ts'
import { createLog } from './log.ts'

void test('a long poll waits only at the end of the log, until the next event', async (context) => {
  mockTimers(context.mock, { apis: ['setTimeout'] })
  const events = new EventLog('controller', a, 'orders', createLog('test', 'silent'))
  const isPending = (wait: Promise<void>) => Promise.race([wait.then(() => false), setImmediate(true)])
  const first = events.waitFor(0, 2000)
  assert.equal(await isPending(first), true)
  events.add('suspect', 1, 'no heartbeat')
  for (const wait of [first, events.waitFor(0, 2000), events.waitFor(7, 2000)])
    assert.equal(await isPending(wait), false)
})
