// Injected DNS faults: stale responses, expiry and renewal.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { a, b } from '#test/fixtures/layouts.ts'
import { InjectedDnsFailure } from './failure.ts'

const before = { writeRegion: a, readable: new Set([a, b]) }
const after = { writeRegion: b, readable: new Set([b]) }

void test('mode stale serves the state from the time of injection until it is healed', () => {
  const failure = new InjectedDnsFailure<typeof before>()
  assert.equal(failure.steering(before), before)
  failure.begin({ mode: 'stale' }, before)
  assert.deepEqual([failure.mode, failure.steering(after)], ['stale', before])
  failure.end()
  assert.deepEqual([failure.mode, failure.steering(after)], [null, after])
})

void test('a fault expires automatically, and a new fault replaces the previous one and its expiry', (context) => {
  context.mock.timers.enable({ apis: ['setTimeout'] })
  const failure = new InjectedDnsFailure<typeof before>()
  failure.begin({ mode: 'servfail', expiresInMs: 1000 }, before)
  failure.begin({ mode: 'silent', expiresInMs: 5000 }, before)
  context.mock.timers.tick(4999)
  assert.equal(failure.mode, 'silent')
  context.mock.timers.tick(1)
  assert.equal(failure.mode, null)
})

void test('renewal extends a fault and keeps its stale state, but does not revive an expired fault', (context) => {
  context.mock.timers.enable({ apis: ['setTimeout'] })
  const failure = new InjectedDnsFailure<typeof before>()
  failure.begin({ mode: 'stale', expiresInMs: 1000 }, before)
  context.mock.timers.tick(900)
  failure.renew(1000)
  context.mock.timers.tick(999)
  assert.equal(failure.steering(after), before)
  context.mock.timers.tick(1)
  assert.equal(failure.mode, null)
  failure.renew(1000)
  assert.equal(failure.mode, null)
})
