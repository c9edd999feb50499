// The requests of the shared workloads, from the driver's mapping to the order service and Postgres.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { SharedInvocation } from '#schema/load/workload.ts'
import { openPools } from '#services/shop/pools.ts'
import { createShop, warmUpSql } from '#services/shop/shop.ts'
import { PostgresContainer } from '#test/rigs/bus-rig.ts'
import { classifyShared, sharedRequest } from '#services/drivers/orders/shared.ts'

void test('every shared write takes effect once, even if a gate sends it twice', async () => {
  await using postgres = await PostgresContainer.run()
  await postgres.startVoter()
  const pools = openPools(postgres.database, warmUpSql)
  const shop = createShop(pools)
  async function twice(invocation: SharedInvocation) {
    const { body, ...request } = sharedRequest(invocation)
    const send = async () => {
      const reply = await shop.inject({ ...request, payload: body ?? '' })
      return classifyShared({ sentNs: 1n, status: reply.statusCode, body: reply.body, error: null }, invocation)
    }
    const [first, second] = await Promise.all([send(), send()])
    assert.equal(first.outcome, 'ok', first.reason ?? '')
    assert.deepEqual(second, first)
    return first
  }
  const [kind, large] = ['write', 2 ** 50 + 1] as const
  try {
    assert.deepEqual((await twice({ kind, type: 'put', key: 'get', value: large })).replaced, [])
    assert.deepEqual((await twice({ kind, type: 'put', key: 'get', value: 2 })).replaced, [large])
    for (const value of [4, large]) {
      await twice({ kind, type: 'increment', key: 'count', value })
      await twice({ kind, type: 'insert', key: 'members', value })
    }
    await twice({ kind, type: 'remove', key: 'members', value: 4 })
    await Promise.all([
      twice({ kind, type: 'transfer', key: 'balances', value: { from: 0, to: 2, amount: 1 } }),
      twice({ kind, type: 'transfer', key: 'balances', value: { from: 2, to: 0, amount: 4 } }),
    ])
    const expected = { get: [2], count: large + 4, members: [large], balances: [3, 0, -3, 0] }
    for (const type of ['get', 'count', 'members', 'balances'] as const)
      for (const consistency of ['local', 'primary'])
        assert.deepEqual((await twice({ kind: 'read', type, key: type, consistency })).value, expected[type])
  } finally {
    await shop.close()
    await Promise.all([pools.reads.end(), pools.writes.end()])
  }
})
