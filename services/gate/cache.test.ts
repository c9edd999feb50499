// The in-memory stage of the cache. test/integration/gate.test.ts covers the Redis stage.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { RedisPort } from '#services/shared/clients/redis.ts'
import { Cache } from './cache.ts'

const page = { status: 200, type: 'text/plain', body: Buffer.from([0xff, 0, 0x80]), maxAgeS: 60 }

void test('a second read hits only in the same epoch and within max-age, and is stored in Redis with the remaining TTL', async ({
  mock,
}) => {
  let nowMs = 0
  mock.method(performance, 'now', () => nowMs)
  const ttlsMs: unknown[] = []
  const redis = { eval: (...args: unknown[]) => Promise.resolve(ttlsMs.push(args.at(-1))) }
  const cache = new Cache(redis as unknown as RedisPort)
  for (const path of ['/soon', '/next-epoch', '/late']) await cache.put(path, page, 1)
  nowMs = 45_000
  assert.deepEqual((await cache.get('/soon', 1))?.body, page.body)
  assert.equal(await cache.get('/next-epoch', 2), null)
  nowMs = 60_000
  assert.equal(await cache.get('/late', 1), null)
  assert.deepEqual(ttlsMs, ['15000'])
})
