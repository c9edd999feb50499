import assert from 'node:assert/strict'
import { setImmediate as turn } from 'node:timers/promises'
import { test } from 'node:test'
import { oneAtATime } from './one-at-a-time.ts'

void test('a polling caller does not starve a waiting caller', async () => {
  let runs = 0
  const work = oneAtATime(async () => {
    runs += 1
    await turn()
  })
  const poll = async (): Promise<void> => {
    for (let polls = 0; polls < 100; polls += 1) await work()
  }
  const polling = poll()
  await work()
  // The current run, the queued one, and the poller's next one.
  assert.ok(runs <= 3, `${runs} runs`)
  await polling
})

void test('calls made during a run share the next run, even if the first one fails', async () => {
  let runs = 0
  const work = oneAtATime(async () => {
    runs += 1
    const isFirst = runs === 1
    await turn()
    if (isFirst) throw new Error('the host is dead')
  })
  const ended = await Promise.allSettled([work(), work(), work()])
  assert.deepEqual(
    ended.map(({ status }) => status),
    ['rejected', 'fulfilled', 'fulfilled'],
  )
  assert.equal(runs, 2)
})
