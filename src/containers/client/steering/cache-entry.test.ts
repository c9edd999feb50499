import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { CacheEntry } from './cache-entry.ts'

void test('an aged entry expires early once, and is then renewed every TTL until the plan ends', async ({ mock }) => {
  mockTimers(mock, { apis: ['setTimeout'] })
  mock.method(process.hrtime, 'bigint', () => 0n)
  const lookUp = mock.fn(async () => ({ addresses: [], ttlMs: 4000 }))
  const plan = new AbortController()
  const entry = new CacheEntry(lookUp, plan.signal)
  await Promise.all([entry.get(), entry.get()])
  entry.expireAt(0.25)
  const lookupsAfter = async (ms: number): Promise<number> => {
    mock.timers.tick(ms)
    await setImmediate()
    return lookUp.mock.callCount()
  }
  const counts = []
  for (const ms of [999, 1, 3999, 1]) counts.push(await lookupsAfter(ms))
  assert.deepEqual(counts, [1, 2, 2, 3])
  plan.abort()
  assert.equal(await lookupsAfter(4000), 3)
})

void test('neither a failure nor an answer with TTL 0 is cached', async ({ signal }) => {
  let lookups = 0
  const entry = new CacheEntry(async () => {
    lookups += 1
    if (lookups === 1) throw new Error('ENODATA')
    return { addresses: [], ttlMs: 0 }
  }, signal)
  await assert.rejects(entry.get(), /ENODATA/)
  await entry.get()
  await entry.get()
  assert.equal(lookups, 3)
})
