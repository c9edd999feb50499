// One row of `compare patterns`, against what its stated delay and capacity imply.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Result } from '#tools/experiment/result.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { testWorldName } from '#test/rigs/world-name.ts'

test('a small warm standby accepts writes at once, but gives full service only after the provisioning delay', async () => {
  const options = ['--only', 'warm-standby-async', '--runs', '1', '--json', '--world', testWorldName('ladder')]
  const { exitCode, stdout, stderr } = await firedrill('compare', 'patterns', ...options)
  assert.equal(exitCode, 0, stderr)
  const { metrics } = (JSON.parse(stdout) as Result).series[0]!.runs[0]!
  assert.ok(metrics['first-write']!.high! < 20_000, stdout)
  assert.ok(metrics['rto']!.high! > 20_000, stdout)
  assert.ok(metrics['bytes-per-write']!.low > 0, stdout)
})
