// A point-in-time restore. test/long/e2e/restore covers other targets and interruptions.
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { acquireFaultWorld, checksumOrders, insertOrders, runOnPrimary } from '#test/rigs/fault-world.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { releaseSharedWorld } from '#test/rigs/take-world.ts'

after(releaseSharedWorld)

void test('deleted orders are restored exactly from the moment before the deletion', async () => {
  const world = await acquireFaultWorld()
  await insertOrders(world, 'Grace')
  await insertOrders(world, 'Edsger')
  const original = await checksumOrders(world)
  const xid = await runOnPrimary(world, `DELETE FROM orders WHERE customer = 'Grace'; SELECT pg_current_xact_id()`)
  assert.notEqual(await checksumOrders(world), original)

  const { exitCode, stdout, stderr } = await firedrill('backup', 'restore', '--before', xid, '--world', world.name)
  assert.equal(exitCode, 0, stdout + stderr)
  assert.equal(await checksumOrders(world), original)
})
