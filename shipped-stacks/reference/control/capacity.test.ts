import assert from 'node:assert/strict'
import { test } from 'node:test'
import { a, b, c } from '#test/fixtures/layouts.ts'
import {
  describeFullRedisStores,
  describeNearlyFullStores,
  type RegionCapacity,
  type WorldCapacity,
} from './capacity.ts'

const redisLimitBytes = 256 * 2 ** 20
const gibibyte = 2 ** 30

function capacityWith(change: Partial<RegionCapacity>): WorldCapacity {
  const fresh: RegionCapacity = {
    redis: { usedBytes: 2 * 2 ** 20, limitBytes: redisLimitBytes },
    disk: { freeBytes: 50 * gibibyte, sizeBytes: 100 * gibibyte },
  }
  return { [a]: fresh, [b]: { ...fresh, ...change }, [c]: fresh }
}

void test('reports a nearly full Redis or dedicated disk, but no new or unreachable one', () => {
  const report = (change: Partial<RegionCapacity>, topology: { disks?: number } = { disks: gibibyte }) =>
    describeNearlyFullStores(capacityWith(change), topology).join()
  const redis = { usedBytes: 240 * 2 ** 20, limitBytes: redisLimitBytes }
  const disk = { freeBytes: 2 ** 20, sizeBytes: gibibyte }
  assert.equal(report({ redis }), 'Redis of region b uses 240 MB of 256 MB')
  assert.equal(report({ disk }), 'the disk of Postgres in region b has 1 MB free')
  assert.deepEqual([report({}), report({ redis: null, disk: null }), report({ disk }, {})], ['', '', ''])
})

void test('reports a Redis that filled up during a drill', () => {
  const usedBytes = redisLimitBytes - 1000
  assert.deepEqual(describeFullRedisStores(capacityWith({})), [])
  assert.deepEqual(describeFullRedisStores(capacityWith({ redis: { usedBytes, limitBytes: redisLimitBytes } })), [
    'Redis of region b is full (256 MB of 256 MB)',
  ])
})
