// The core without the shipped stacks. test/long/e2e/standalone/core-alone.test.ts also type-checks it and drills with it.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { runProcess } from '#util/child-process.ts'
import { copyCore, fakeCompose } from '../rigs/core-copy.ts'

const copy = copyCore()
after(() => copy[Symbol.dispose]())

const node = (...argv: string[]) => runProcess([process.execPath, ...argv], { cwd: copy.path })
const firedrill = (...argv: string[]) => node('--import', fakeCompose, 'src/cli/main.ts', ...argv)

test('the core validates a runbook for a compose stack, and asks for a topology if there is none', async () => {
  const valid = await firedrill('validate', 'region-loss', '--topology', 'examples/etcd/topology.yaml')
  assert.equal(valid.exitCode, 0, valid.stderr)
  const invalid = await firedrill('validate', 'region-loss')
  assert.equal(invalid.exitCode, 3)
  assert.match(invalid.stdout + invalid.stderr, /--topology/)
})

test('a built-in runbook may name a fault kind of a removed stack in a step for that stack only', async () => {
  const validate = (condition: string) => {
    const steps = `[{ hold: 1s }, { fault: { id: fence, kind: fence-break, target: fence device }, ${condition} }]`
    writeFileSync(
      join(copy.path, 'runbooks/cluster/planted.yaml'),
      `title: Planted\nload: { rate: 30/s }\nmethod: ${steps}\n`,
    )
    return firedrill('validate', 'planted', '--topology', 'examples/etcd/topology.yaml')
  }
  const skipped = await validate('only: reference')
  assert.equal(skipped.exitCode, 0, skipped.stdout + skipped.stderr)
  const included = await validate('only: compose')
  assert.equal(included.exitCode, 3)
  assert.match(included.stdout + included.stderr, /fence-break/)
})
