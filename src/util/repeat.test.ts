import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { repeat } from './repeat.ts'
import { pause } from './wait.ts'

const cases = [
  ['slow, failing calls start at the fixed interval', {}, 900, [1000, 2000, 3000]],
  ['calls that exceed the interval run back to back', { immediate: true }, 1500, [0, 1500, 3000]],
  ['a fixed delay starts at the end of a call', { immediate: true, fixedDelay: true }, 1500, [0, 2500]],
  ['an aborted signal prevents even the first call', { immediate: true, signal: AbortSignal.abort() }, 0, []],
] as const

for (const [title, options, takesMs, expected] of cases)
  void test(title, async ({ mock }) => {
    mockTimers(mock, { apis: ['setTimeout', 'setInterval', 'Date'] })
    const startsMs: number[] = []
    using _calls = repeat({ everyMs: 1000, ...options }, async () => {
      startsMs.push(Date.now())
      await pause(takesMs)
      throw new Error('no response')
    })
    while (Date.now() < 3900) {
      mock.timers.tick(100)
      await setImmediate()
    }
    assert.deepEqual(startsMs, expected)
  })

void test('stopping drops an overdue call, and ends after the running one', async ({ mock }) => {
  mockTimers(mock, { apis: ['setTimeout', 'setInterval'] })
  const stopping = new AbortController()
  const work = mock.fn(() => pause(2000))
  const { ended } = repeat({ everyMs: 1000, immediate: true, signal: stopping.signal }, work)
  mock.timers.tick(1000)
  stopping.abort()
  assert.equal(await Promise.race([ended, setImmediate('running')]), 'running')
  mock.timers.tick(1000)
  await ended
  assert.equal(work.mock.callCount(), 1)
})
