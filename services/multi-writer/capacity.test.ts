import assert from 'node:assert/strict'
import { test } from 'node:test'
import fastify from 'fastify'
import { limitCapacity } from './capacity.ts'

/** Returns a function that sends requests at one instant, and lists how long each waited. */
function region(settings: Parameters<typeof limitCapacity>[1]) {
  const app = fastify()
  let [nowMs, waitedMs] = [0, 0]
  limitCapacity(app, settings, { monotonicMs: () => nowMs, pause: async (ms) => void (waitedMs = ms) })
  app.get('/*', async () => ({}))
  return (atMs: number, length: number, url = '/keys/k/get', headers = {}) =>
    Array.fromAsync({ length }, async () => {
      ;[nowMs, waitedMs] = [atMs, 0]
      return (await app.inject({ url, headers })).statusCode === 200 ? waitedMs : 'rejected'
    })
}

void test('the queue drains at the capacity, is bounded, and saves no credit while idle', async () => {
  const send = region({ capacity: 1 })
  assert.deepEqual(await send(0, 5), [0, 1000, 2000, 3000, 'rejected'])
  assert.deepEqual(await send(2500, 1), [1500])
  assert.deepEqual(await send(60_000, 2), [0, 1000])
})

void test('shedding keeps the wait of health checks short, and final reads do not wait', async () => {
  const send = region({ capacity: 10, 'load-shedding': true })
  assert.deepEqual(await send(0, 4), [0, 100, 200, 'rejected'])
  assert.deepEqual(await send(0, 2, '/healthz'), [300, 300])
  assert.deepEqual(await send(0, 1, '/keys/k/get', { 'cache-control': 'no-cache' }), [0])
})

void test('nothing waits without a capacity', async () => {
  assert.deepEqual(await region({})(0, 3), [0, 0, 0])
})
