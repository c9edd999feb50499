// What a customer has ordered in all, as the order service tells it. The workload `counter` is made of it.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { test } from 'node:test'
import { openPools } from '#services/shop/pools.ts'
import { createShop, warmUp } from '#services/shop/shop.ts'
import { PostgresBox } from '../rigs/bus-rig.ts'

test('each order is in the total of its customer at once, and a repeated one only once', async () => {
  await using postgres = await PostgresBox.run()
  await postgres.startVoter()
  const pools = openPools(postgres.database, warmUp)
  const shop = createShop(pools)
  const order = async (customer: string, quantity: number, key: string = randomUUID()): Promise<string> => {
    const payload = { customer, item: 'lamp', quantity }
    const reply = await shop.inject({ method: 'POST', url: '/orders', headers: { 'idempotency-key': key }, payload })
    return reply.json<{ id: string }>().id
  }
  const total = async (): Promise<unknown> => (await shop.inject('/customers/Ada/total')).json()
  try {
    // Nobody else would notice that it is no valid SQL.
    await pools.writes.query(warmUp)
    assert.deepEqual(await total(), { total: 0, latest: null })
    await order('Ada', 2)
    await order('Bob', 7)
    const key = randomUUID()
    const latest = await order('Ada', 3, key)
    assert.equal(await order('Ada', 3, key), latest)
    assert.deepEqual(await total(), { total: 5, latest })
  } finally {
    await shop.close()
    await Promise.all([pools.reads.end(), pools.writes.end()])
  }
})
