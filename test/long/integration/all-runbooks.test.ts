import assert from 'node:assert/strict'
import { test } from 'node:test'
import { shippedTopologies } from '#plan/topology/topology-file.ts'
import { firedrillInProcess as firedrill } from '#test/rigs/in-process.ts'

test('run --all accepts every built-in topology and lists the runbooks that it skips', async () => {
  for (const name of await shippedTopologies()) {
    const { exitCode, stderr } = await firedrill('run', '--all', '--dry-run', '--topology', name)
    assert.equal(exitCode, 0, stderr)
    assert.match(stderr, /skipping [\w-]+: \S/)
  }
})
