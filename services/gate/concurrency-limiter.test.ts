import assert from 'node:assert/strict'
import { test } from 'node:test'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { ConcurrencyLimiter } from './concurrency-limiter.ts'
import { writeLimits } from './region-app.ts'

test('a released slot goes to the oldest waiter', async () => {
  const limiter = new ConcurrencyLimiter({ maxConcurrent: 1, burst: 1, growMs: 1, maxQueued: 2 })
  assert.equal(await limiter.enter(1000), null)
  const ended: string[] = []
  const waiting = ['first', 'second'].map(async (name) => {
    assert.equal(await limiter.enter(60_000), null)
    ended.push(name)
  })
  assert.equal((await limiter.enter(1000))?.kind, 'full', 'the queue is bounded')
  limiter.leave()
  await waiting[0]
  assert.deepEqual(ended, ['first'])
  limiter.leave()
  await waiting[1]
  limiter.leave()
  assert.equal(await limiter.enter(0), null)
})

test('a waiter times out, and a rejected waiter occupies no slot', async () => {
  const limiter = new ConcurrencyLimiter({ maxConcurrent: 1, burst: 1, growMs: 1, maxQueued: 2 })
  await limiter.enter(0)
  assert.match((await limiter.enter(1))?.reason ?? '', /none completed within 1 ms/)
  const waiting = limiter.enter(60_000)
  limiter.rejectQueued('writes are being handed over')
  assert.deepEqual(await waiting, { kind: 'not-done', reason: 'writes are being handed over' })
  limiter.leave()
  assert.equal(await limiter.enter(0), null)
})

test('above the burst size, one write is admitted per interval, up to the maximum', async () => {
  const limiter = new ConcurrencyLimiter({ maxConcurrent: 4, burst: 2, growMs: 20, maxQueued: 10 })
  const beganMs = performance.now()
  const entered = await Promise.all(
    Array.from({ length: 5 }, async () => ((await limiter.enter(200)) === null ? performance.now() - beganMs : null)),
  )
  const [first, second, third, fourth, fifth] = entered
  assert.ok(first !== null && second !== null && third !== null)
  assert.ok(Number(fourth) >= 19, `the fourth write waited only ${fourth} ms`)
  assert.equal(fifth, null)
})

test('writes up to the recent peak are admitted immediately', async () => {
  const limiter = new ConcurrencyLimiter({ maxConcurrent: 4, burst: 1, growMs: 20, maxQueued: 10 })
  const all = async (): Promise<number> => {
    const beganMs = performance.now()
    assert.deepEqual(await Promise.all([1, 2, 3, 4].map(async () => await limiter.enter(1000))), [
      null,
      null,
      null,
      null,
    ])
    return performance.now() - beganMs
  }
  assert.ok((await all()) >= 39)
  for (let left = 4; left > 0; left -= 1) limiter.leave()
  assert.ok((await all()) < 19)
})

test("a switchover's backlog opens few connections while it waits 0.5 s for the first commit", async (t) => {
  mockTimers(t.mock, { apis: ['setTimeout'] })
  const limiter = new ConcurrencyLimiter(writeLimits)
  const refusals = Promise.all(Array.from({ length: 50 }, () => limiter.enter(1000)))
  for (let ms = 0; ms < 500; ms += 1) t.mock.timers.tick(1)
  limiter.rejectQueued('the test has ended')
  const admitted = (await refusals).filter((refusal) => refusal === null).length
  assert.ok(admitted <= 1.5 * writeLimits.burst, `${admitted} writes were admitted`)
})
