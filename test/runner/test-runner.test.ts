// Checks that no kind of failure gets past the runner. Each test starts several processes, so keep them few.
import assert from 'node:assert/strict'
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, test } from 'node:test'
import { type ProcessResult, runProcess } from '#util/child-process.ts'
import { checkout } from '#world/host/checkout.ts'
import type { RunnerOptions, TestGroup } from './test-runner.ts'

const folder = await mkdtemp(join(tmpdir(), 'test-runner-'))
const logFile = join(folder, 'test.log')
after(() => rm(folder, { recursive: true }))

/** @param bodies the code of each test file, by its path */
async function groupOf(bodies: Record<string, string>, settings: Partial<TestGroup> = {}): Promise<TestGroup> {
  for (const [file, body] of Object.entries(bodies)) {
    await mkdir(dirname(join(folder, file)), { recursive: true })
    await writeFile(join(folder, file), `import { after, test } from 'node:test'\n${body}`)
  }
  return { name: 'some', files: Object.keys(bodies), concurrency: 1, ...settings }
}

/** Uses a child process, because Node's test runner does not run recursively. */
async function runGroups(groups: readonly TestGroup[], settings: Partial<RunnerOptions> = {}): Promise<ProcessResult> {
  const options = { cwd: folder, logFile, fileLimitMs: 60_000, ...settings }
  const program = join(folder, 'program.mjs')
  await writeFile(
    program,
    `import { runTestGroups } from '${new URL('./test-runner.ts', import.meta.url).href}'
process.exitCode = (await runTestGroups(${JSON.stringify(groups)}, ${JSON.stringify(options)})) ? 0 : 1`,
  )
  return runProcess(['env', '-u', 'NODE_TEST_CONTEXT', process.execPath, program])
}

const passes = `test('passes', () => console.log('output of a test'))`
const plant = `() => { throw new Error('planted') }`

void test('prints only failures and totals, adds up the runs that share a file, and logs the rest', async () => {
  const totalsFile = join(folder, 'totals.json')
  const failing = await groupOf({ 'bad.mjs': `test('breaks', ${plant})` }, { batched: true, inBackground: true })
  assert.equal((await runGroups([failing], { totalsFile })).exitCode, 1)
  const { exitCode, stdout, stderr } = await runGroups([await groupOf({ 'good.mjs': passes })], { totalsFile })
  assert.equal(exitCode, 0)
  assert.match(stdout, /^\n✖ breaks \(bad\.mjs:2\)\n {4}planted\n\nℹ tests 2\nℹ suites 1\nℹ pass 1\nℹ fail 1\n/)
  assert.match(stderr, /test\.log\n[^]*✔ some: 1 passed in \d+ s\n$/)
  assert.match(await readFile(logFile, 'utf8'), /output of a test\n✔ passes/)
})

void test('a file that dies fails the run with its standard error, and the next group still runs', async () => {
  const dying = await groupOf({ 'dies.mjs': `console.error('last words')\nprocess.exit(9)` })
  const { exitCode, stdout } = await runGroups([dying, await groupOf({ 'good.mjs': passes })])
  assert.equal(exitCode, 1)
  assert.match(stdout, /✖ dies\.mjs[^]*last words[^]*ℹ pass 1\nℹ fail 1\n/)
})

void test('a batch reports a failed import, a failed hook and an early exit', async () => {
  const bodies = {
    'batch/import.mjs': `(${plant})()`,
    'batch/hook.mjs': `after(${plant})\n${passes}`,
    'test/exits.mjs': 'process.exit(0)',
  }
  const { exitCode, stdout } = await runGroups([await groupOf(bodies, { batched: true })])
  assert.equal(exitCode, 1)
  assert.match(stdout, /✖ .*exits\.mjs[^]*✖ batch\/import\.mjs.*\n.*planted[^]*✖ batch\/hook\.mjs.*\n.*planted/)
})

void test('.ci/run runs every level whatever the others did, and fails if any failed', async () => {
  await cp(join(checkout, '.ci/run'), join(folder, '.ci/run'))
  const script = '#!/bin/sh\necho "$@"\n[ "$2" != "$FAILING" ]\n'
  for (const program of ['firedrill', 'npm']) await writeFile(join(folder, program), script, { mode: 0o755 })
  for (const failing of ['nothing', 'check', '--totals', 'rest', 'share']) {
    const environment = { ...process.env, PATH: `${folder}:${process.env['PATH']}`, FAILING: failing }
    const { exitCode, stdout } = await runProcess([join(folder, '.ci/run')], { environment })
    assert.equal(exitCode, failing === 'nothing' ? 0 : 1)
    assert.match(stdout, /^run check\ntest --totals (\S+)\ntest rest --totals \1\ntest share --totals \1\n/)
    assert.equal(stdout.includes('"npm run check" failed'), failing === 'check')
  }
})

void test('after its deadline a run skips the remaining tests, and still cleans up', async () => {
  const body = `import { mock } from 'node:test'
after(() => console.log('cleaned up'))
test('ends late', () => { mock.method(Date, 'now', () => Infinity) })
test('too late', { timeout: 1000 }, ${plant})`
  const groups = [await groupOf({ 'late.mjs': body })]
  const { exitCode, stdout } = await runGroups(groups, { startWithinMs: 3_600_000 })
  assert.equal(exitCode, 0)
  assert.match(stdout, /ℹ pass 1\nℹ fail 0\nℹ cancelled 0\nℹ skipped 1\n/)
  assert.match(await readFile(logFile, 'utf8'), /cleaned up/)
  assert.equal((await runGroups(groups)).exitCode, 1)
})
