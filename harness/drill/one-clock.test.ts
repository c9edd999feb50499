import assert from 'node:assert/strict'
import { test } from 'node:test'
import { worldWithRemoteClock } from '#test/fixtures/remote-clock.ts'
import { checkSharedClock } from './one-clock.ts'

/** @param errorsNs each process's deviation from its host's clock; null makes it unresponsive */
function check(errorsNs: Readonly<Record<string, number | null>>) {
  const { world, state } = worldWithRemoteClock((container) => {
    if (errorsNs[container] === null) throw new Error('no answer')
    return { monotonicNs: `${1000 + (container.endsWith('.b') ? 1e12 : 0) + (errorsNs[container] ?? 0)}`, wallMs: 0 }
  })
  state.offsetNs = 1e12
  return checkSharedClock(world)
}

void test('passes if remote processes are within the error bound of their offset', async () => {
  const { status, reason } = await check({ 'gate.b': 300_000, 'postgres.b': -300_000 })
  assert.equal(status, 'pass')
  assert.match(reason, /^13 processes read/)
})

void test('is unknown, and names the processes, if any has another clock or is unreachable', async () => {
  const { status, reason } = await check({ 'gate.b': 300_001, 'client.na': null, 'client.eu': -1 })
  assert.equal(status, 'unknown')
  assert.match(reason, / of gate\.b, client\.na, client\.eu is unknown$/)
})
