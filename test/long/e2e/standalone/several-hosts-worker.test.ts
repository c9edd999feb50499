// Every request succeeds, so only the log and the traffic counters on the remote host reveal the broken worker.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { describeProblems, swarmWorld } from '#test/rigs/swarm-world.ts'

const { drill } = await swarmWorld('remote-worker')
const topology = 'examples/pitfalls/worker-never-reconnects/broken.yaml'

test('a worker that never reconnects fails database-failover, as on one host', async () => {
  const hosts = { app: 'lab-3', worker: 'lab-3', db: 'lab-3' }
  const options = ['--topology', topology, '--set', 'topology.hosts={ local: lab-3 }']
  const selection = ['--case', 'reset,silent,read-only,new-address,long-outage']
  const { verdict, cases } = await drill(hosts, 'run', 'database-failover', ...options, ...selection)
  const journals = cases!.flatMap(({ journal }) => journal ?? [])
  assert.deepEqual([verdict, journals.length], ['fail', 5])
  const stuck = /^fail service-recovery: worker kept logging .* stopped using db.*$/
  for (const journal of journals) assert.match(describeProblems(journal), stuck)
})
