// Drills a real Redis Cluster with the topology that `init` drafts.
import assert from 'node:assert/strict'
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { parse, stringify } from 'yaml'
import { firedrill } from '#test/rigs/firedrill.ts'
import { testWorldName } from '#test/rigs/world-name.ts'

const world = testWorldName('redis-cluster')
const url = 'http://app:8080/{key}'

after(() => firedrill('down', '--world', world))

for (const [situation, noFailover, expected] of [
  ['a replica takes over the lost shard', 'no', /^PASS/m],
  ['one of three shards stays down', 'yes', /^FAIL.*✗ rto/ms],
] as const)
  void test(`a Redis Cluster is measured without roles if ${situation}`, async (context) => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-redis-cluster-'))
    await firedrill('init', folder.path, '--from', 'test/fixtures/redis-cluster/compose.yaml')
    const topology = join(folder.path, 'firedrill.yaml')
    const draft = parse(readFileSync(topology, 'utf8'))
    assert.equal(draft.primary, 'none')
    const workload = { write: { put: url }, read: { get: url } }
    writeFileSync(
      topology,
      stringify({ ...draft, workload, within: { steady: '40s' }, environment: { NO_FAILOVER: noFailover } }),
    )

    const place = ['--topology', topology, '--world', world, '--out', join(folder.path, 'drills')]
    const options = [
      '--set',
      'objectives.rto=25s',
      '--set',
      'load.probe-writes=false',
      '--recreate',
      '--yes',
      '--no-dashboard',
    ]
    const { stdout, stderr } = await firedrill('run', 'region-loss', ...place, ...options)
    context.diagnostic(stdout)
    assert.match(stdout + stderr, expected)
  })
