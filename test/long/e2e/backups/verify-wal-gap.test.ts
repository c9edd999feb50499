// An archived WAL segment disappears from one store, and then another from every store.
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import type { Region } from '#schema/topology/sites.ts'
import { runSql } from '#shipped-stacks/reference/control/backups.ts'
import { asReference, ordersView } from '#shipped-stacks/reference/control/data-set-view.ts'
import { readDamage } from '#shipped-stacks/reference/control/object-stores.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { eventually } from '#test/rigs/rig.ts'
import { acquireSharedWorld, releaseSharedWorld, sharedWorldName } from '#test/rigs/take-world.ts'

after(releaseSharedWorld)
const world = await acquireSharedWorld('--set', 'topology.pattern=cold-standby', '--set', 'max-loss=60s')
const view = ordersView(asReference(world))
const run = (...argv: string[]) => firedrill(...argv, '--world', sharedWorldName)

/** Archives a new segment, deletes it from the given stores and returns its name. */
async function loseSegment(regions: readonly Region[]): Promise<string> {
  const name = await runSql(view, a, `SELECT pg_walfile_name(pg_logical_emit_message(true, 'test', ''))`)
  await runSql(view, a, 'SELECT pg_switch_wal()')
  const find = ['find', '/var/lib/firedrill/objects/buckets', '-name', `${name}-*`]
  for (const site of [a, b, c])
    await eventually(name, async () => (await world.exec({ site, service: 'objects' }, find)).stdout !== '')
  await Promise.all(regions.map((site) => world.exec({ site, service: 'objects' }, [...find, '-delete'])))
  return name
}

function waitForRepairs(name: string, count: number): Promise<boolean> {
  return eventually(`the repair of ${name}`, async () => {
    const reports = await readDamage(view)
    return reports.filter(({ key, repairedFrom }) => key.includes(name) && repairedFrom !== null).length === count
  })
}

void test('a segment lost in one store is repaired and mentioned', async () => {
  const name = await loseSegment([b])
  await waitForRepairs(name, 1)
  const { stdout } = await run('backup', 'list')
  assert.match(stdout, new RegExp(`${name} .* missing in objects.b .* repaired since, from objects`))
  assert.equal(stdout.match(/^objects\.\w: restorable from /gm)?.length, 3, stdout)
})

void test('a segment lost in every store fails verification and appears in the status', async () => {
  const name = await loseSegment([a, b, c])
  const { exitCode, stdout, stderr } = await run('backup', 'verify')
  assert.equal(exitCode, 1, stdout + stderr)
  assert.match(stdout, new RegExp(`${name} .* missing in every store`))
  assert.match(stdout + stderr, /last restorable time .*is \d{4}-/)
  assert.match((await run('status')).stdout, new RegExp(`AT RISK: .*${name}`))
  await waitForRepairs(name, 3)
  assert.match((await run('backup', 'verify')).stdout, new RegExp(`${name} .* every store .* repaired since`))
})
