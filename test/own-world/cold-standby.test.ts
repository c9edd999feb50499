// Cold standby for real: the home region is lost while the provisioner is down and the newest backup is damaged. Then all else that
// befalls data and backups, in the same world. No figure of speed is judged.
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { healFault, injectFault, proveFault } from '#chaos/inject.ts'
import { handlerOf } from '#chaos/library.ts'
import { faultSpec } from '#protocol/faults.ts'
import { journal as journalShape } from '#protocol/journal.ts'
import { manualDrill } from '#protocol/wan.ts'
import { loadHostConfig } from '#runtime/config.ts'
import { a, b } from '#test/fixtures/layouts.ts'
import { dockerOf } from '#world/docker/docker-engine.ts'
import { openWorld } from '#world/docker/docker-world.ts'
import { removeWorld } from '#world/down.ts'
import { checkout } from '#world/host/checkout.ts'
import { runSql } from '#world/view/backups.ts'
import { firedrill } from '../rigs/firedrill.ts'
import { presentOf } from '../rigs/present-of.ts'
import { tryFault, untilHealthy } from '../rigs/try-fault.ts'
import { testWorldName } from '../rigs/world-name.ts'

const world = testWorldName('cold')
const downMs = 3000
const method = [
  { hold: '3s' },
  { fault: { id: 'rot', kind: 'bad-backup', target: 'objects.b, objects.c', background: true } },
  { fault: { id: 'cloud', kind: 'provisioner-down', target: 'provisioner', background: true } },
  { fault: { id: 'outage', kind: 'power-loss', target: 'region a' } },
  { hold: `${downMs}ms` },
  { heal: 'cloud' },
  { 'wait-for': { event: 'failover-complete', within: '120s' } },
  { hold: '4s' },
  { heal: 'outage' },
  { 'wait-for': { event: 'resynced', within: '120s' } },
  { action: 'failback' },
  { hold: '3s' },
]
const settings = [
  // A busy machine archives late.
  'topology.max-loss=60s',
  'load.rate=20/s',
  'steady-state-hypothesis.p99=<= 2s',
  'objectives={}',
  `method=${JSON.stringify(method)}`,
].flatMap((each) => ['--set', each])

after(async () => {
  await removeWorld(dockerOf(loadHostConfig()), world)
})

void test('a region is restored from the backup before the damaged one, once the provisioner is back', async () => {
  const { stdout, stderr } = await firedrill(
    'run',
    'bad-backup',
    '--world',
    world,
    '--seed',
    '1',
    '--json',
    ...settings,
  )
  assert.notEqual(stdout, '', stderr)
  const { rto, rpo, lost, splitBrain, faults, checks, epochs, interruption, drill } = journalShape.parse(
    JSON.parse(stdout),
  )
  assert.equal(interruption, null)
  assert.match(epochs.map(({ region }) => region).join(), /^a,[bc],a$/)
  assert.ok((rto.firstWriteMs ?? 0) > downMs, `${drill}: first write after ${rto.firstWriteMs} ms`)
  assert.ok((rpo.postgres.windowMs ?? Number.NaN) < 60_000, drill)
  assert.equal(rpo.postgres.lostCount, lost.postgres.length)
  assert.deepEqual(await presentOf(world, lost.postgres, a), [], 'named as lost, and there')
  assert.deepEqual([splitBrain.count, faults.filter(({ outside }) => outside)], [0, []], drill)
  for (const name of ['the world equals a fresh one', 'stores of all regions agree'])
    assert.equal(checks.find((each) => each.name === name)?.status, 'pass', `${drill}: ${name}`)
  assert.match(faults.find(({ id }) => id === 'rot')?.proof ?? '', /objects\.b: backup \S+I is damaged/)
  const report = await readFile(join(checkout, 'drills', drill, 'report.html'), 'utf8')
  assert.match(report, /backup \S+I in objects\.[bc] can(?:'|&#39;)t be used.*backup \S+F \(\d+ MB\) and \d+ segments/s)
})

void test('heal and up leave dormant what is dormant', async () => {
  const healed = await firedrill('heal', '--world', world)
  assert.match(healed.stdout, /has no fault and no load/, healed.stderr)
  const up = await firedrill('up', '--pattern', 'cold-standby', '--set', 'max-loss=60s', '--world', world)
  assert.match(up.stderr, /is up already/)
  const { stdout } = await firedrill('status', '--world', world)
  assert.equal(stdout.match(/\(dormant\)/g)?.length, 12, stdout)
})

void test('deleted backups, deleted orders and a dropped column all come back as they were', async (context) => {
  await using opened = await openWorld(world)
  const allOrders = (): Promise<string> =>
    runSql(opened, a, `SELECT count(*), md5(string_agg(to_jsonb(orders)::text, '' ORDER BY id)) FROM orders`)
  const before = await allOrders()
  assert.match(before, /^\d{3,}\|/)
  // As ransomware does it: the backups first, and the orders while there is none.
  const spec = faultSpec.parse({ id: 'backups', kind: 'backups-deleted', target: 'objects.a', for: '10m' })
  const { entry } = await injectFault(opened, manualDrill, spec)
  const proof = await proveFault(opened, entry)
  assert.match(proof, /^(\d+) objects are deleted, and no backup is listed in region a, b, c; .* versions of \1$/)
  assert.equal(await handlerOf('backups-deleted').isHealed(opened, entry), null)
  const words = { target: 'table orders' }
  await tryFault(opened, { kind: 'bad-delete', words }, context, () => healFault(opened, entry, 120_000))
  assert.equal(await allOrders(), before)
  await untilHealthy(opened)
  await tryFault(opened, { kind: 'bad-deploy', words }, context)
  assert.equal(await allOrders(), before)
})

void test('a restore to a time outside of the archive is refused in one line, and leaves nothing', async () => {
  for (const [time, expected] of [
    ['2001-01-01T00:00:00Z', /expected a backup from before 2001-01-01.* saw that the oldest ended at/],
    ['2101-01-01T00:00:00Z', /expected an archive that reaches 2101-01-01/],
  ] as const) {
    const { exitCode, stderr } = await firedrill('backup', 'restore', '--before', time, '--world', world)
    assert.deepEqual([exitCode, stderr.trim().split('\n').length], [3, 1], stderr)
    assert.match(stderr, expected)
  }
  await using opened = await openWorld(world)
  const left = await opened.exec({ site: a, service: 'postgres' }, ['ls', '/var/lib/firedrill/postgres'])
  assert.doesNotMatch(left.stdout, /beside/)
})

void test('status tells an object store that does not answer', async () => {
  await using opened = await openWorld(world)
  const stores = [{ site: b, service: 'objects' }] as const
  await opened.pause(stores)
  const { stdout } = await firedrill('status', '--world', world)
  await opened.unpause(stores)
  assert.match(stdout, /AT RISK: objects\.b does not answer/)
})

void test('an object store that has lost its disk is filled again, and all its backups are whole', async () => {
  await using opened = await openWorld(world)
  const store = { site: b, service: 'objects' } as const
  await opened.exec(store, ['sh', '-c', 'kill -STOP -1; rm -rf /var/lib/firedrill/objects/*; kill -KILL -1'])
  await opened.kill([store])
  const healed = await firedrill('heal', '--world', world)
  assert.equal(healed.exitCode, 0, healed.stdout + healed.stderr)
  const { exitCode, stdout } = await firedrill('backup', 'verify', '--world', world)
  assert.equal(exitCode, 0, stdout)
  const labelsIn = (region: string): readonly string[] =>
    stdout.match(new RegExp(`(?<=^objects.${region} +\\d+ +)\\S+`, 'gm')) ?? []
  assert.ok(labelsIn(a).length >= 3, stdout)
  assert.deepEqual(labelsIn(b), labelsIn(a))
})
