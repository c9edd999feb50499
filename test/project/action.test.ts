// Runs the GitHub Action's script with a stand-in for the firedrill command.
import assert from 'node:assert/strict'
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempDisposableSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { parse } from 'yaml'
import { runProcess } from '#util/child-process.ts'
import { checkout } from '#world/host/checkout.ts'

const standIn = `#!/bin/sh
printf '%s\\n' "$@" >argv
until [ "$1" = --out ]; do shift; done
for folder in $REPORTS; do mkdir -p "$2/$folder" && echo "report of $folder" >"$2/$folder/report.md"; done
ln -s one "$2/latest"
exit "$STATUS"
`

const runnerIn = (cwd: string) => ({
  GITHUB_ACTION_PATH: cwd,
  RUNNER_TEMP: cwd,
  GITHUB_OUTPUT: 'output',
  GITHUB_STEP_SUMMARY: 'summary',
})

async function runAction(status: number, reports: string, stated = '', command = 'run') {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-action-'))
  const cwd = folder.path
  writeFileSync(join(cwd, 'firedrill'), standIn, { mode: 0o755 })
  symlinkSync(join(checkout, 'src'), join(cwd, 'src'))
  const environment = {
    ...process.env,
    ...runnerIn(cwd),
    COMMAND: command,
    ARGUMENTS: stated,
    STATUS: String(status),
    REPORTS: reports,
  }
  const { exitCode } = await runProcess([join(checkout, 'src/packaging/action.sh')], { cwd, environment })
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

void test('the action can run a map', async () => {
  const { argv } = await runAction(0, 'one', '', 'map')
  assert.deepEqual([argv[0], argv.includes('--job')], ['map', false])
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

void test('a cancelled job signals the drill, waits for it, and then heals its own faults', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-action-'))
  const cwd = folder.path
  // Like the runner, it signals only the step's process.
  const cancelled = `#!/bin/sh
[ "$1" = run ] || { echo "$@" >>calls; exit; }
trap 'kill $!; echo "$@" >>calls; exit 2' TERM
sleep 20 >/dev/null 2>&1 &
kill -INT $STEP
wait
`
  writeFileSync(join(cwd, 'firedrill'), cancelled, { mode: 0o755 })
  symlinkSync(join(checkout, 'src'), join(cwd, 'src'))
  const [drill, heal] = parse(readFileSync(join(checkout, 'action.yml'), 'utf8')).runs.steps
  const environment = { ...process.env, ...runnerIn(cwd), ARGUMENTS: '' }
  await runProcess(['bash', '-ec', `export STEP=$$; ${drill.run}; exit`], { cwd, environment })
  const [, world] = /^world=(.*)$/m.exec(readFileSync(join(cwd, 'output'), 'utf8'))!
  await runProcess(['bash', '-ec', heal.run], { cwd, environment: { ...environment, WORLD: world } })
  assert.match(heal.if, /^always\(\)/)
  assert.match(
    readFileSync(join(cwd, 'calls'), 'utf8'),
    new RegExp(`^run .*--job ${world} .*\nfault heal --job ${world}\n$`),
  )
})

void test('the action uploads only the HTML reports and junit.xml', () => {
  using results = mkdtempDisposableSync(join(tmpdir(), 'firedrill-action-'))
  const listed = ['experiments/sweep/report.html', 'junit.xml', 'one/report.html', 'one/reset/linearizability.html']
  const others = ['one/record.json', 'one/report.md', 'one/reset/logs.ndjson.gz', 'one/logs/app.log']
  for (const file of [...listed, ...others]) {
    mkdirSync(dirname(join(results.path, file)), { recursive: true })
    writeFileSync(join(results.path, file), '')
  }
  // The uploader follows the link `latest`.
  cpSync(join(results.path, 'one'), join(results.path, 'latest'), { recursive: true })
  const { steps } = parse(readFileSync(join(checkout, 'action.yml'), 'utf8')).runs
  const [upload, ...otherActions] = steps.filter((step: object) => 'uses' in step)
  assert.deepEqual(otherActions, [])
  const patterns: string[] = upload.with.path.replaceAll('${{ steps.drill.outputs.results }}', '.').trim().split('\n')
  const find = (pattern: string): string[] => globSync(pattern, { cwd: results.path })
  const excluded = patterns.filter((pattern) => pattern.startsWith('!')).flatMap((pattern) => find(pattern.slice(1)))
  const matched = patterns.filter((pattern) => !pattern.startsWith('!')).flatMap(find)
  assert.deepEqual(matched.filter((file) => !excluded.includes(file)).toSorted(), listed)
})

void test('the action uses the Node that is installed beside a linked package', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-action-'))
  const modules = join(folder.path, 'node_modules')
  mkdirSync(join(modules, 'node/bin'), { recursive: true })
  mkdirSync(join(modules, 'firedrill'))
  writeFileSync(join(modules, 'node/bin/node'), '#!/bin/sh\necho "own Node: $2"\n', { mode: 0o755 })
  writeFileSync(join(modules, 'firedrill/firedrill'), '#!/usr/bin/env node\n', { mode: 0o755 })
  symlinkSync(join(modules, 'firedrill'), join(folder.path, 'action'))
  const environment = { ...process.env, GITHUB_ACTION_PATH: join(folder.path, 'action') }
  const { stdout } = await runProcess([join(checkout, 'src/packaging/action-firedrill.sh'), 'down'], { environment })
  assert.equal(stdout, 'own Node: down\n')
})
