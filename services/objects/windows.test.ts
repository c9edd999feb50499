import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import type { RecoveryWindow } from '#services/shared/reference/recovery.ts'
import { b } from '#test/fixtures/layouts.ts'
import { computeWindow } from './core/window.ts'
import { RemoteWindow } from './windows.ts'

void test('the window of a store that stops responding ages, with one request at a time', async (context) => {
  let nowMs = 0
  const fetch = context.mock.fn(() => new Promise<RecoveryWindow>(() => {}))
  fetch.mock.mockImplementationOnce(() => Promise.resolve(computeWindow([])), 0)
  fetch.mock.mockImplementationOnce(() => Promise.reject(new Error('refused')), 1)
  const remote = new RemoteWindow(b, fetch, () => nowMs)
  const ages = []
  for (nowMs of [0, 100, 1000, 2000, 3000]) {
    ages.push(remote.read()[0]?.ageMs)
    await setImmediate()
  }
  assert.deepEqual(ages, [undefined, 100, 1000, 2000, 3000])
  assert.equal(fetch.mock.callCount(), 3)
})
