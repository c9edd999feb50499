// Active-active: three data sets on the same hosts. Losing a region for real moves only the one that is at home there.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { journal as journalShape } from '#protocol/journal.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { assertRto, partitionAt, shortDrill } from '#test/rigs/short-drill.ts'
import { leaveWorld, name as world, takeWorld } from '#test/rigs/take-world.ts'

const settings = [...shortDrill, partitionAt(1), 'load.rate=15/s', 'method[7].hold=3s'].flatMap((each) => [
  '--set',
  each,
])

before(() => takeWorld('--pattern', 'active-active'))
after(leaveWorld)

void test('losing region a moves orders and brings it home again; the other homes stay; none loses an acked write', async () => {
  const argv = ['run', 'region-loss', '--world', world, '--seed', '1', '--json', '--no-dashboard', ...settings]
  const { stdout, stderr } = await firedrill(...argv)
  assert.notEqual(stdout, '', stderr)
  const { dataSets = {}, drill, interruption } = journalShape.parse(JSON.parse(stdout))
  assert.equal(interruption, null)
  assertRto({ rto: dataSets['orders']?.rto ?? assert.fail(drill), drill }, 20_000)
  const seen = Object.entries(dataSets).map(([name, { epochs, rpo, rto, splitBrain, requests }]) => ({
    name,
    users: Object.keys(rto.areas).join(),
    primaries: epochs.map(({ region }) => region).join(),
    lost: [rpo.postgres.lostCount, rpo.kafka.lostCount, rpo.redis.lostCount],
    split: splitBrain.count,
    hasLoad: (requests.ok ?? 0) > 100,
  }))
  const sound = { lost: [0, 0, 0], split: 0, hasLoad: true }
  assert.deepEqual(
    seen,
    [
      { name: 'orders', users: 'na', primaries: 'a,b,a', ...sound },
      { name: 'orders2', users: 'eu', primaries: 'b', ...sound },
      { name: 'orders3', users: 'ap', primaries: 'c', ...sound },
    ],
    drill,
  )
})
