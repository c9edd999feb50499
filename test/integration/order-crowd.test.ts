// A region that takes over gets all held writes at once. Postgres forks for each new connection, just when its first commit is due.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { test } from 'node:test'
import { openPools } from '#services/shop/pools.ts'
import { createShop } from '#services/shop/shop.ts'
import { PostgresBox } from '../rigs/bus-rig.ts'
import { eventually } from '../rigs/rig.ts'

test('a crowd of writes opens two connections at a time', async () => {
  await using postgres = await PostgresBox.run()
  await postgres.startVoter()
  const pools = openPools(postgres.database)
  const { reads, writes } = pools
  const shop = createShop(pools)
  const payload = { customer: 'Ada', item: 'lamp', quantity: 1 }
  const order = () =>
    shop.inject({ method: 'POST', url: '/orders', headers: { 'idempotency-key': randomUUID() }, payload })
  try {
    await eventually('the pool is filled', async () => writes.idleCount >= 12)
    let open = writes.totalCount
    let mostOpening = 0
    writes.on('connect', () => {
      mostOpening = Math.max(mostOpening, writes.totalCount - open)
      open += 1
    })
    await Promise.all(Array.from({ length: 30 }, order))
    assert.ok(mostOpening <= 2, `saw ${mostOpening} at a time`)
    assert.equal((await order()).statusCode, 201)
  } finally {
    await shop.close()
    await Promise.all([reads.end(), writes.end()])
  }
})
