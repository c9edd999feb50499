// An app, its worker and its database, each on another engine.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { describeProblems, swarmWorld } from '#test/rigs/swarm-world.ts'

const { drill } = await swarmWorld('spread-app')
const hosts = { db: 'lab-1', app: 'lab-2', worker: 'lab-3' }
const options = ['--topology', 'test/fixtures/spread-app.yaml', '--set', 'topology.hosts={ west: lab-2, south: lab-3 }']

for (const [reconnects, verdict, problems] of [
  ['no', 'fail', /^fail service-recovery: worker .*$/],
  ['yes', 'pass', /^$/],
] as const)
  test(`the verdict is ${verdict} with RECONNECT=${reconnects}, as on one host`, async () => {
    const selection = ['--case', 'reset', '--set', `environment.RECONNECT=${reconnects}`]
    const journal = await drill(hosts, 'run', 'database-failover', ...options, ...selection)
    assert.match(describeProblems(journal.cases!.find(({ name }) => name === 'db-reset')!.journal!), problems)
    assert.equal(journal.verdict, verdict)
  })
