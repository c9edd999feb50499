// Runs the GitHub Action's script with a stand-in for the firedrill command.
import assert from 'node:assert/strict'
import { existsSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { parse } from 'yaml'
import { runProcess } from '#runtime/child-process.ts'
import { checkout } from '#world/host/checkout.ts'

const standIn = `#!/bin/sh
printf '%s\\n' "$@" >argv
until [ "$1" = --out ]; do shift; done
for folder in $REPORTS; do mkdir -p "$2/$folder" && echo "report of $folder" >"$2/$folder/report.md"; done
ln -s one "$2/latest"
exit "$STATUS"
`

async function runAction(status: number, reports: string, stated = '') {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-action-'))
  const cwd = folder.path
  writeFileSync(join(cwd, 'firedrill'), standIn, { mode: 0o755 })
  const runner = { GITHUB_ACTION_PATH: cwd, RUNNER_TEMP: cwd, GITHUB_OUTPUT: 'output', GITHUB_STEP_SUMMARY: 'summary' }
  const environment = { ...process.env, ...runner, ARGUMENTS: stated, STATUS: String(status), REPORTS: reports }
  const { exitCode } = await runProcess([join(checkout, 'packaging/action.sh')], { cwd, environment })
  const read = (file: string): string => readFileSync(join(cwd, file), 'utf8')
  const verdict = /^verdict=(.*)$/m.exec(read('output'))?.[1]
  const isInjected = existsSync(join(cwd, 'injected'))
  return { exitCode, verdict, summary: read('summary'), argv: read('argv').split('\n'), isInjected }
}

void test('the action fails unless the drills pass, and posts each report once', async () => {
  for (const [status, expected] of ['pass', 'fail', 'unknown', 'error'].entries()) {
    const { exitCode, verdict, summary } = await runAction(status, 'one two')
    assert.deepEqual([exitCode, verdict], [status, expected])
    assert.deepEqual(summary.match(/report of .*/g), ['report of one', 'report of two'])
    assert.equal(summary.includes('ERROR'), expected === 'error')
  }
})

void test('the action fails if no drill ran', async () => {
  const { exitCode, verdict, summary } = await runAction(0, '', '--dry-run')
  assert.deepEqual([exitCode, verdict], [3, 'error'])
  assert.match(summary, /ERROR/)
})

void test("the action posts an experiment's report instead of those of its drills", async () => {
  const { summary } = await runAction(0, 'experiments/sweep one')
  assert.equal(summary.trim(), 'report of experiments/sweep')
})

void test("the action's inputs are never run as commands", async () => {
  const stated = ['a b.yaml', '$(touch injected)', '"; touch injected; "', '*', 'back\\slash']
  const { argv, isInjected } = await runAction(0, 'one', `${stated.join('\n')}\n\n`)
  assert.deepEqual(argv.slice(0, stated.length + 2), ['run', ...stated, '--yes'])
  assert.equal(isInjected, false)
  const { runs } = parse(readFileSync(join(checkout, 'action.yml'), 'utf8'))
  for (const step of runs.steps) assert.doesNotMatch(step.run ?? '', /\$\{\{/)
})
