import assert from 'node:assert/strict'
import { test } from 'node:test'
import { firedrill } from '#test/rigs/firedrill.ts'
import { cachePitfall, testPitfalls } from '#test/rigs/pitfalls.ts'
import { testWorldName } from '#test/rigs/world-name.ts'

testPitfalls([cachePitfall])

void test('the default outage of an optional cache outlasts the default probe of Kubernetes', async (context) => {
  const world = ['--world', testWorldName('probe')]
  context.after(() => firedrill('down', ...world))
  const topology = ['--topology', 'test/fixtures/deep-health-check/topology.yaml']
  const options = ['--set', 'topology.environment.PROBE=/health/cache', '--case', 'cache-long-outage', '--no-dashboard']
  const { exitCode, stdout, stderr } = await firedrill('run', 'database-failover', ...topology, ...options, ...world)
  assert.equal(exitCode, 1, stderr + stdout)
  assert.match(stdout.replaceAll(/\s+/g, ' '), /while cache was down.*No server is available/)
})
