import assert from 'node:assert/strict'
import { PassThrough } from 'node:stream'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import Dockerode from 'dockerode'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { worldWithRemoteClock } from '#test/fixtures/remote-clock.ts'
import { followHostEvents } from './host-events.ts'

void test('a stream closes when a wall clock is set, and omits a host whose estimate is stale', async ({ mock }) => {
  // This context needs no configuration.
  const { world, state } = worldWithRemoteClock(() => null, 'default')
  mockTimers(mock, { apis: ['setInterval'] })
  mock.method(Dockerode.prototype, 'ping', async () => 'OK')
  const requested: (number | undefined)[] = []
  mock.method(Dockerode.prototype, 'getEvents', async ({ since }: { since?: number }) => {
    requested.push(since)
    return new PassThrough()
  })
  const follow = async (change: Partial<typeof state>) => {
    const stream = await followHostEvents({ ...world, docker: new Dockerode(), targetOf: () => null }, 1000, () => {})
    Object.assign(state, change)
    mock.timers.tick(5000)
    const isClosed = await Promise.race([stream.closed.then(() => true), setImmediate(false)])
    stream.close()
    return { isClosed, since: requested.splice(0) }
  }
  assert.deepEqual(await follow({ wallOffsetMs: 5 }), { isClosed: false, since: [1, 1] })
  assert.deepEqual(await follow({ wallOffsetMs: 7000 }), { isClosed: true, since: [1, 1] })
  assert.deepEqual(await follow({}), { isClosed: false, since: [1, undefined] })
  assert.deepEqual(await follow({ silentMs: 9000 }), { isClosed: true, since: [1, 8] })
  assert.deepEqual(await follow({ silentMs: 0 }), { isClosed: true, since: [1] })
})
