import assert from 'node:assert/strict'
import { test } from 'node:test'
import { worldWithRemoteClock } from '#test/fixtures/remote-clock.ts'
import { compareClocks } from './one-clock.ts'

/** @param errorsNs each process's deviation from its host's clock; null makes it unresponsive */
function check(errorsNs: Readonly<Record<string, number | null>>) {
  const { world, state } = worldWithRemoteClock((container) => {
    if (errorsNs[container] === null) throw new Error('no answer')
    return { monotonicNs: `${1000 + (container.endsWith('.b') ? 1e12 : 0) + (errorsNs[container] ?? 0)}`, wallMs: 0 }
  })
  state.offsetNs = 1e12
  return compareClocks(world)
}

void test('confirms remote processes that are within the error bound of their offset', async () => {
  assert.deepEqual(await check({ 'gate.b': 300_000, 'postgres.b': -300_000 }), { confirmed: 13, unconfirmed: [] })
})

void test('names the processes that have another clock or are unreachable', async () => {
  const { unconfirmed } = await check({ 'gate.b': 300_001, 'client.na': null, 'client.eu': -1 })
  assert.deepEqual(unconfirmed, ['gate.b', 'client.na', 'client.eu'])
})
