import assert from 'node:assert/strict'
import timers from 'node:timers/promises'
import { test, type TestContext } from 'node:test'
import { pollEvery } from './poll.ts'

/** The start times of the polls in 4 s of mock time, if each takes `takesMs`. */
async function startTimes(context: TestContext, takesMs: number): Promise<number[]> {
  context.mock.timers.enable({ apis: ['setTimeout'] })
  const stopping = new AbortController()
  const at: number[] = []
  let nowMs = 0
  const poll = async (): Promise<void> => {
    at.push(nowMs)
    await timers.setTimeout(takesMs)
    throw new Error('it does not answer')
  }
  context.after(() => stopping.abort())
  void pollEvery(1000, poll, stopping.signal)
  for (; nowMs < 4000; nowMs += 100) {
    await timers.setImmediate()
    context.mock.timers.tick(100)
  }
  return at
}

void test('slow, failing polls still start at the fixed interval', async (context) => {
  assert.deepEqual(await startTimes(context, 900), [0, 1000, 2000, 3000])
})

void test('polls that exceed the interval run back to back without overlapping', async (context) => {
  assert.deepEqual(await startTimes(context, 1500), [0, 1500, 3000])
})
