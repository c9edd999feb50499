// Cold standby: the home region is lost while the provisioner is down and the newest backup is damaged.
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { a } from '#test/fixtures/layouts.ts'
import { checkout } from '#world/host/checkout.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { findStoredOrders } from '#test/rigs/find-stored-orders.ts'
import { releaseSharedWorld, sharedWorldName as world } from '#test/rigs/take-world.ts'
import { assertRto } from '#test/rigs/short-drill.ts'
import { downMs, runColdDrill } from '#test/rigs/cold-drill.ts'
import { resultOf } from '#schema/journal/rules.ts'

after(releaseSharedWorld)

void test('a region is restored from the last intact backup once the provisioner recovers', async () => {
  const { rto, rpo, lost, splitBrain, faults, rules, epochs, interruption, drill } = await runColdDrill(world)
  assert.equal(interruption, null)
  assert.match(epochs.map(({ region }) => region).join(), /^a,[bc],a$/)
  assert.ok((rto.firstWriteMs ?? 0) > downMs, `${drill}: first write after ${rto.firstWriteMs} ms`)
  assertRto({ rto, drill }, downMs + 100_000)
  assert.ok((rpo['postgres']?.windowMs ?? Number.NaN) < 60_000, drill)
  assert.equal(rpo['postgres']?.lostCount, lost['postgres']?.length)
  assert.deepEqual(
    await findStoredOrders(world, lost['postgres']?.map(({ id }) => id) ?? [], a),
    [],
    'writes reported as lost are present',
  )
  assert.deepEqual([splitBrain.count, faults.filter(({ outside }) => outside)], [0, []], drill)
  for (const name of ['world-recovered', 'stores-agree'])
    assert.equal(resultOf({ rules }, name).status, 'pass', `${drill}: ${name}`)
  assert.match(faults.find(({ id }) => id === 'rot')?.proof ?? '', /objects\.b: backup \S+I failed its checksum/)
  const report = await readFile(join(checkout, 'drills', drill, 'report.html'), 'utf8')
  // The primary may have replaced the damaged backup before the outage.
  const [, damaged] = /(\d[\w-]+I)\/bundle\/\d+ is corrupt in objects\.b/.exec(report) ?? []
  const [, restored] = /backup (\S+) \(\d+ MB\) and \d+ WAL/.exec(report) ?? []
  assert.ok(damaged !== undefined && restored !== undefined, drill)
  assert.notEqual(restored, damaged)
})

void test('heal and up do not start dormant containers', async () => {
  const healed = await firedrill('fault', 'heal', '--world', world)
  assert.match(healed.stdout, /has no active faults or load/, healed.stderr)
  const up = await firedrill('up', '--set', 'topology.pattern=cold-standby', '--set', 'max-loss=60s', '--world', world)
  assert.match(up.stderr, /is already running/)
  const { stdout } = await firedrill('status', '--world', world)
  assert.equal(stdout.match(/\(dormant\)/g)?.length, 12, stdout)
})
