import assert from 'node:assert/strict'
import { test } from 'node:test'
import { standardLayout } from '#schema/topology/layout.ts'
import { bytesPerOrder, sampleDuring } from './growth.ts'

void test('sampling stops as soon as the work succeeds or fails', async () => {
  let samples = 0
  const work = Promise.withResolvers<string>()
  const sample = async (): Promise<void> => {
    samples += 1
    if (samples === 3) work.resolve('done')
  }
  assert.equal(await sampleDuring(work.promise, 1, sample), 'done')
  assert.equal(samples, 3)
  const failed = sampleDuring(Promise.reject(new Error('the drill broke')), 3_600_000, sample)
  await assert.rejects(failed, /the drill broke/)
})

void test('storage per order is the growth since the first sample, summed over all regions', () => {
  const first = {
    atMs: 0,
    orderCount: 10,
    redis: 1000,
    orders: 5000,
    kafka: 700,
    redisFile: 90,
    wal: 1,
    etcd: 1,
    memory: {},
  }
  const last = {
    ...first,
    orderCount: 20,
    redis: 5500,
    orders: 6000,
    kafka: 1700,
    redisFile: 190,
    wal: 9999,
    etcd: 999,
  }
  assert.deepEqual(bytesPerOrder(standardLayout, first, last), { redis: 450, disk: 3 * (100 + 100 + 10) })
})
