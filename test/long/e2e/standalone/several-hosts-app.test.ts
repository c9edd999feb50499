// A healthy app and its worker on the host whose clock is ahead. The load clients run on the hub.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { describeProblems, swarmWorld } from '#test/rigs/swarm-world.ts'

const { drill } = await swarmWorld('remote-app')
const topology = 'examples/pitfalls/worker-never-reconnects/fixed.yaml'

test('a healthy app passes database-failover, as on one host', async () => {
  const hosts = { app: 'lab-3', worker: 'lab-3', db: 'lab-3' }
  const options = ['--topology', topology, '--set', 'topology.hosts={ local: lab-3 }']
  // The worker only reads, so the case read-only cannot judge it.
  const selection = ['--case', 'reset,silent,new-address,long-outage']
  const { verdict, cases } = await drill(hosts, 'run', 'database-failover', ...options, ...selection)
  assert.deepEqual(cases!.flatMap(({ journal }) => journal ?? []).map(describeProblems), ['', '', '', ''])
  assert.equal(verdict, 'pass')
})
