// Cold standby: a standby region is started and restored from backups. test/long/e2e/backups covers damaged backups and the failback.
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { journal } from '#protocol/journal.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { findStoredOrders } from '#test/rigs/find-stored-orders.ts'
import { assertRto } from '#test/rigs/short-drill.ts'
import { releaseSharedWorld, sharedWorldName as world } from '#test/rigs/take-world.ts'

const method = [
  { hold: '5s' },
  { fault: { id: 'outage', kind: 'partition', target: 'region a' } },
  { 'wait-for': { event: 'failover-complete', within: '120s' } },
  { 'wait-for': { event: 'steady', within: '60s' } },
  { heal: 'outage' },
]
const settings = [
  // A busy machine archives late.
  'topology.max-loss=60s',
  'load.rate=20/s',
  'steady-state-hypothesis.p99=<= 2s',
  'objectives={}',
  `method=${JSON.stringify(method)}`,
].flatMap((each) => ['--set', each])

after(releaseSharedWorld)

void test('a standby is restored from its backups, and the writes reported as lost are missing there', async () => {
  const argv = ['run', 'region-loss', '--pattern', 'cold-standby', '--world', world, '--seed', '1', '--json']
  const { stdout, stderr } = await firedrill(...argv, '--no-dashboard', ...settings)
  assert.notEqual(stdout, '', stderr)
  const { rto, rpo, lost, splitBrain, epochs, interruption, drill } = journal.parse(JSON.parse(stdout))
  assert.equal(interruption, null)
  assert.match(epochs.map(({ epoch, region }) => `${epoch} ${region}`).join(), /^1 a,\d+ [bc]$/)
  assertRto({ rto, drill }, 100_000)
  assert.equal(splitBrain.count, 0, drill)
  assert.equal(rpo['postgres']?.lostCount, lost['postgres']?.length, drill)
  assert.deepEqual(
    await findStoredOrders(
      world,
      lost['postgres']?.map(({ id }) => id) ?? [],
      epochs.at(-1)?.region ?? assert.fail(drill),
    ),
    [],
    drill,
  )
})
