import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { fakeControllerStatus } from '#test/fixtures/fake-view.ts'
import { createIntentStore } from '#test/fixtures/intent-store.ts'
import { a, b } from '#test/fixtures/layouts.ts'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { type IntentStore, readIntents, withIntent } from './intents.ts'
import { formatPendingOperation, readPendingOperations } from './pending-operations.ts'
import { overrideGateway } from '#test/fixtures/override-gateway.ts'

const request = { to: b, wasStandby: true }

void test('an intent lasts while its command renews it, and ends with the command', async (context) => {
  mockTimers(context.mock, { apis: ['setInterval'] })
  using store = createIntentStore()
  const wan = context.mock.method(store, 'wan')
  await withIntent(store, request, async () => {
    for (let second = 0; second < 20; second += 1) {
      context.mock.timers.tick(1000)
      await wan.mock.calls.at(-1)?.result
      assert.equal((await readIntents(store))[0]?.abandoned, null)
    }
  })
  assert.deepEqual(await readIntents(store), [])
})

void test('a suspended command loses its intent to the watchdog', async (context) => {
  mockTimers(context.mock, { apis: ['setInterval'] })
  using store = createIntentStore()
  await withIntent(store, request, async () => {
    const polling = readIntents(store, 600_000)
    context.mock.timers.tick(11_000)
    assert.equal((await polling)[0]?.abandoned, 'its command stopped responding')
  })
})

void test('a failed operation survives a WAN restart, and is listed with all other pending ones', async () => {
  using store = createIntentStore()
  await assert.rejects(withIntent(store, request, () => Promise.reject(new Error('timeout'))))
  store.restart()
  const fake = createFakeWorld()
  fake.orders.push({ id: 1, region: b, size: 'standby', epoch: 1, orderedNs: '0', doneNs: null })
  const move = { kind: 'switchover', from: a, to: b, phase: 'draining', ageMs: 2000 }
  fake.responses.set('controller.b', [{ ...fakeControllerStatus(b, 1), move }])
  const wan: IntentStore['wan'] = (call) => (call.path.startsWith('/intents') ? store : fake.gateway).wan(call)
  assert.deepEqual(
    (await readPendingOperations({ ...fake, ...overrideGateway(fake, { wan }) })).map(formatPendingOperation),
    [
      'switchover of orders to region b: draining, began 2 s ago',
      'scaling for a move of the primary to region b: the watchdog will finish it (timeout)',
      'scaling of region b to standby size: running',
    ],
  )
})
