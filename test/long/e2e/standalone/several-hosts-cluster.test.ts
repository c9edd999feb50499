// Patroni with one region on each engine. The catalog of pitfalls runs the same drills on one host.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { assertPassed } from '#test/rigs/assert-passed.ts'
import { describeProblems, swarmWorld } from '#test/rigs/swarm-world.ts'

const { drill } = await swarmWorld('remote-cluster')
const folder = 'examples/pitfalls/asynchronous-commit'

function losePrimaryRegion(variant: 'broken' | 'fixed') {
  const hosts = { patroni1: 'lab-2', patroni2: 'lab-3', patroni3: 'lab-1' }
  const options = ['--topology', `${folder}/${variant}.yaml`, '--set', 'topology.hosts=auto']
  return drill(hosts, 'run', `${folder}/asynchronous-commit.yaml`, ...options)
}

test('asynchronous replication loses writes, and the diagnosis names the setting', async () => {
  const journal = await losePrimaryRegion('broken')
  assert.match(describeProblems(journal), /^fail rpo: .*\b[1-9]\d* lost.*$/)
  const { causes } = journal.incidents[0]!.diagnosis!
  assert.match(JSON.stringify(causes), /promoted an asynchronous replica.*synchronous_mode/)
})

test('synchronous replication passes', async () => {
  assertPassed(await losePrimaryRegion('fixed'))
})
