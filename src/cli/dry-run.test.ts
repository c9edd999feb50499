import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadDefinition } from '#stacks/compose/definition.ts'
import { firedrillInProcess } from '#test/rigs/in-process.ts'

test("a dry run hides the compose file's password wherever a step repeats it", async () => {
  const topology = 'examples/patroni/async.yaml'
  const [password] = (await loadDefinition(topology)).secrets
  const step = `rollback=[{ exec: { command: ./repair ${password} } }]`
  const { stdout } = await firedrillInProcess('run', 'region-loss', '--topology', topology, '--dry-run', '--set', step)
  assert.match(stdout, /repair \*\*\*/)
})
