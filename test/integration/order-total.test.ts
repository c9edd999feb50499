// The order service's customer total.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { test } from 'node:test'
import { openPools } from '#services/shop/pools.ts'
import { createShop, warmUpSql } from '#services/shop/shop.ts'
import { PostgresContainer } from '../rigs/bus-rig.ts'

test('an order is added to the total of its customer immediately, and a repeated order only once', async () => {
  await using postgres = await PostgresContainer.run()
  await postgres.startVoter()
  const pools = openPools(postgres.database, warmUpSql)
  const shop = createShop(pools)
  const order = async (customer: string, quantity: number, key: string = randomUUID()): Promise<string> => {
    const payload = { customer, item: 'lamp', quantity }
    const reply = await shop.inject({ method: 'POST', url: '/orders', headers: { 'idempotency-key': key }, payload })
    return reply.json<{ id: string }>().id
  }
  const total = async (): Promise<unknown> => (await shop.inject('/customers/Ada/total')).json()
  try {
    // The pool ignores warm-up errors, so only this test would catch invalid SQL.
    await pools.writes.query(warmUpSql)
    assert.deepEqual(await total(), { total: 0 })
    await order('Ada', 2)
    await order('Bob', 7)
    const key = randomUUID()
    const latest = await order('Ada', 3, key)
    assert.equal(await order('Ada', 3, key), latest)
    assert.deepEqual(await total(), { total: 5 })
  } finally {
    await shop.close()
    await Promise.all([pools.reads.end(), pools.writes.end()])
  }
})
