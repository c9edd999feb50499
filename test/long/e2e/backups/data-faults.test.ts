// Faults that affect data and backups, in a cold standby world that has failed over and back.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { asReference, ordersView } from '#shipped-stacks/reference/control/data-set-view.ts'
import { healFault, injectFault, proveFault } from '#chaos/inject.ts'
import { parseFault } from '#chaos/fault-schema.ts'
import { manualDrill } from '#schema/world/wan.ts'
import { a, b } from '#test/fixtures/layouts.ts'
import { openWorld } from '#test/rigs/open-world.ts'
import { runSql } from '#shipped-stacks/reference/control/backups.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { tryFault, waitUntilHealthy } from '#test/rigs/try-fault.ts'
import { docker, releaseSharedWorld, sharedWorldName as world } from '#test/rigs/take-world.ts'
import { hasVolumes } from '#world/recreate-containers.ts'
import { runColdDrill } from '#test/rigs/cold-drill.ts'
import { faultOf } from '#chaos/library.ts'

before(async () => {
  // These tests need the drill's orders and backups. In a suite, bad-backup.test.ts has already run it.
  if (!(await hasVolumes(docker, world))) await runColdDrill(world)
})
after(releaseSharedWorld)

void test('deleted orders are restored exactly, even if the backups were deleted first', async (context) => {
  await using opened = await openWorld(world)
  const allOrders = (): Promise<string> =>
    runSql(
      ordersView(asReference(opened)),
      a,
      `SELECT count(*), md5(string_agg(to_jsonb(orders)::text, '' ORDER BY id)) FROM orders`,
    )
  const original = await allOrders()
  assert.match(original, /^\d{3,}\|/)
  // Like ransomware, delete the backups first and then the orders.
  const spec = parseFault({ id: 'backups', kind: 'backups-deleted', target: 'objects.a', for: '10m' })
  const { entry } = await injectFault(opened, manualDrill, spec)
  const proof = await proveFault(opened, entry)
  assert.match(
    proof,
    /^(\d+) objects are deleted, and no earlier backup is listed in region a, b, c; .* versions of \1$/,
  )
  assert.equal(await faultOf(opened.topology, 'backups-deleted').isHealed(opened, entry), null)
  const options = { target: 'table orders' }
  await tryFault(opened, { kind: 'bad-delete', options }, context, () => healFault(opened, entry, 120_000))
  assert.equal(await allOrders(), original)
  await waitUntilHealthy(opened)
})

void test('status reports an unresponsive object store', async () => {
  await using opened = await openWorld(world)
  const stores = [{ site: b, service: 'objects' }] as const
  await opened.pause(stores)
  const { stdout } = await firedrill('status', '--world', world)
  await opened.unpause(stores)
  assert.match(stdout, /AT RISK: objects\.b is not responding/)
})

void test('an object store that lost its disk is replicated again, and all its backups verify', async () => {
  await using opened = await openWorld(world)
  const store = { site: b, service: 'objects' } as const
  await opened.exec(store, ['sh', '-c', 'kill -STOP -1; rm -rf /var/lib/firedrill/objects/*; kill -KILL -1'])
  await opened.kill([store])
  const healed = await firedrill('fault', 'heal', '--world', world)
  assert.equal(healed.exitCode, 0, healed.stdout + healed.stderr)
  const { exitCode, stdout } = await firedrill('backup', 'verify', '--world', world)
  assert.equal(exitCode, 0, stdout)
  const labelsIn = (region: string): readonly string[] =>
    stdout.match(new RegExp(`(?<=^objects.${region} +\\d+ +)\\S+`, 'gm')) ?? []
  assert.ok(labelsIn(a).length >= 3, stdout)
  assert.deepEqual(labelsIn(b), labelsIn(a))
})
