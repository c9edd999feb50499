// The drill of test/e2e/compose/second-region.test.ts, with region b on another engine.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { describeProblems, swarmWorld } from '../../../rigs/swarm-world.ts'

const { drill } = await swarmWorld('remote-region')
const options = ['--topology', 'examples/apps/attachments/topology.yaml', '--set', 'topology.hosts={ b: lab-3 }']

function loseRegion(...more: readonly string[]) {
  return drill({ db: 'lab-1', 'db-b': 'lab-3' }, 'run', 'region-loss', '--rate', '10', ...options, ...more)
}

test('an app with copied files fails over and back, as on one host', async () => {
  const journal = await loseRegion('--case', 'under-load')
  assert.equal(describeProblems(journal), '')
  assert.equal(journal.verdict, 'pass')
  const verified = journal.state!.rows.filter(({ state }) => state === 'verified').map(({ location }) => location)
  assert.deepEqual(verified, ['db', 'app:/static', 'app:/tmp/attachments', 'app'])
})

test('without the copy, it fails at rest for its files, as on one host', async () => {
  const journal = await loseRegion('--case', 'at-rest', '--set', 'topology.second-region.copy=[]')
  assert.match(describeProblems(journal), /^fail pages-survive: .*app:\/tmp\/attachments/m)
  assert.match(describeProblems(journal), /^fail parts-survive: app:\/tmp\/attachments was lost/m)
  const database = journal.state!.rows.find(({ location }) => location === 'db')!
  assert.match(database.evidence, /^\d+ rows in 1 table, and \d+ definitions, are equal/)
})
