import '#cli/stacks.ts'
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { standardLayout, mapSites } from '#protocol/layout.ts'
import { orderBytes, redisLimitBytes } from '#services/shared/reference/capacity.ts'
import { referenceRunbook } from '#test/fixtures/valid-runbook.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { checkout } from '#world/host/checkout.ts'
import type { RegionCapacity, WorldCapacity } from '../control/capacity.ts'
import { describeFullRedisStores, describeCapacityShortages } from './capacity.ts'
import { loadRunbook } from '#harness/runbook/validate.ts'

const gibibyte = 2 ** 30

function capacityWith(change: Partial<RegionCapacity>): WorldCapacity {
  const fresh: RegionCapacity = {
    redis: { usedBytes: 2 * 2 ** 20, limitBytes: redisLimitBytes },
    disk: { freeBytes: 50 * gibibyte, sizeBytes: 100 * gibibyte },
  }
  return { [a]: fresh, [b]: { ...fresh, ...change }, [c]: fresh }
}

const drill = async (...set: readonly string[]) =>
  referenceRunbook((await loadRunbook('region-loss', { set, canApprove: true })).runbook)

void test('reports no shortage for a new world or for unreachable stores', async () => {
  assert.deepEqual(describeCapacityShortages(capacityWith({}), await drill()), [])
  assert.deepEqual(describeCapacityShortages(capacityWith({ redis: null, disk: null }), await drill()), [])
})

void test('reports a nearly full Redis or disk with the required space', async () => {
  const runbook = await drill()
  const usedBytes = redisLimitBytes - 100 * orderBytes.redis
  assert.match(
    describeCapacityShortages(capacityWith({ redis: { usedBytes, limitBytes: redisLimitBytes } }), runbook).join(),
    /^Redis of region b uses 256 MB of 256 MB, and \d+ writes need \d+ MB$/,
  )
  const disk = { freeBytes: gibibyte / 2, sizeBytes: gibibyte }
  assert.match(
    describeCapacityShortages(capacityWith({ disk }), runbook).join(),
    /^the disk of Postgres in region b has 512 MB free, and 10\d\d MB/,
  )
  assert.deepEqual(
    describeCapacityShortages(capacityWith({ disk }), await drill('topology.disk=1GiB')),
    [],
    'a dedicated disk needs a smaller reserve',
  )
})

void test('reports a shared disk only once', async () => {
  const disk = { freeBytes: 0, sizeBytes: gibibyte }
  const full = mapSites(standardLayout.regions, () => ({ redis: null, disk }))
  assert.equal(describeCapacityShortages(full, await drill()).length, 1)
  assert.equal(describeCapacityShortages(full, await drill('topology.disk=1GiB')).length, 3)
})

void test('reports a Redis that filled up during a drill', () => {
  const usedBytes = redisLimitBytes - 1000
  assert.deepEqual(describeFullRedisStores(capacityWith({})), [])
  assert.deepEqual(describeFullRedisStores(capacityWith({ redis: { usedBytes, limitBytes: redisLimitBytes } })), [
    'Redis of region b is full (256 MB of 256 MB)',
  ])
})

void test('the Redis memory limit matches redis.conf', () => {
  const text = readFileSync(join(checkout, 'services', 'redis', 'redis.conf'), 'utf8')
  assert.equal(Number(/^maxmemory (\d+)mb$/m.exec(text)?.[1]) * 2 ** 20, redisLimitBytes)
})
