import assert from 'node:assert/strict'
import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { type ProcessResult, runProcess } from '#util/child-process.ts'
import { checkout } from '#world/host/checkout.ts'

let folder = ''
before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'test-runner-'))
  const file = (name: string, body: string): Promise<void> =>
    writeFile(join(folder, name), `import { test } from 'node:test'\n${body}\n`)
  await file('two.test.mjs', `test('one', () => {})\ntest('other', { skip: 'not here' }, () => {})`)
  await file('bad.test.mjs', `test('breaks', () => { throw new Error('broken on purpose') })`)
  await file('long.test.mjs', `test('says much', () => { throw new Error('first ' + 'x'.repeat(9000) + ' last') })`)
  await file(
    'since.test.mjs',
    `test('since', () => { Date.parse(process.env.FIREDRILL_TESTS_SINCE) > 0 || process.exit(1) })`,
  )
  await file('dies.test.mjs', `process.exit(9)`)
  await file(
    'hangs.test.mjs',
    `test('comes before', () => {})
test('never ends', () => new Promise((resolve) => setTimeout(resolve, 3_600_000)))`,
  )
})
after(() => rm(folder, { recursive: true }))

/** Uses a child process, because Node's test runner does not run recursively. */
async function runGroups(...groups: readonly (readonly string[])[]): Promise<ProcessResult> {
  return runLimited(60_000, groups)
}

async function runLimited(
  limitMs: number,
  groups: readonly (readonly string[])[],
  batched = false,
  coverage = false,
): Promise<ProcessResult> {
  const runner = pathToFileURL(join(import.meta.dirname, 'test-runner.ts')).href
  const wanted = groups.map((files) => ({ name: 'some', files, concurrency: 1, batched, coverage }))
  const program = join(folder, 'program.mjs')
  await writeFile(
    program,
    `import { runTestGroups } from '${runner}'
process.exitCode = (await runTestGroups(${JSON.stringify(wanted)}, '${folder}', { fileLimitMs: ${limitMs} })) ? 0 : 1`,
  )
  return runProcess(['env', '-u', 'NODE_TEST_CONTEXT', process.execPath, program])
}

void test('sums the totals of all groups', async () => {
  const { exitCode, stdout } = await runGroups(['two.test.mjs'], [], ['two.test.mjs'])
  assert.equal(exitCode, 0, stdout)
  assert.match(stdout, /^ℹ slowest files:\n(ℹ +[\d.]+ s {2}two\.test\.mjs\n){2}ℹ tests /m)
  assert.match(stdout, /ℹ tests 4\nℹ suites 0\nℹ pass 2\nℹ fail 0\nℹ cancelled 0\nℹ skipped 2\nℹ todo 0\nℹ duration_ms/)
  assert.equal(stdout.match(/^ℹ tests /gm)?.length, 1)
})

void test('repeats each failure and its message before the totals', async () => {
  const { stdout } = await runGroups(['bad.test.mjs'], ['two.test.mjs'])
  assert.match(stdout, /^ℹ failed: breaks \(bad\.test\.mjs\): broken on purpose\nℹ tests /m)
})

void test('truncates the middle of a long failure message', async () => {
  const { stdout } = await runGroups(['long.test.mjs'])
  assert.match(stdout, /^ℹ failed: says much \(long\.test\.mjs\): first x{300,500} \[\.{3}\] x{300,500} last$/m)
})

void test('passes the start time of the run to the test files', async () => {
  const { exitCode, stdout } = await runGroups(['two.test.mjs'], ['since.test.mjs'])
  assert.equal(exitCode, 0, stdout)
})

for (const bad of ['bad.test.mjs', 'dies.test.mjs'])
  void test(`${bad} in the first group fails the run, and the second group still runs`, async () => {
    const { exitCode, stdout } = await runGroups([bad], ['two.test.mjs'])
    assert.equal(exitCode, 1, stdout)
    assert.match(stdout, /ℹ pass 1\nℹ fail 1/)
    assert.match(stdout, new RegExp(`✖ failing tests:[^]*${bad.replaceAll('.', String.raw`\.`)}`))
  })

void test('a hanging file times out and lists its open resources, and the next group still runs', async () => {
  const { exitCode, stdout, stderr } = await runLimited(2000, [['hangs.test.mjs'], ['two.test.mjs']])
  assert.equal(exitCode, 1, stdout)
  assert.match(stdout, /✔ comes before/)
  assert.match(stdout, /✖ failing tests:[^]*hangs\.test\.mjs/)
  assert.match(`${stdout}${stderr}`, /hangs\.test\.mjs timed out after 2 s; open resources: .*Timeout/)
  assert.match(stdout, /ℹ pass 2\nℹ fail 1\n/)
})

void test('an interrupt stops the running files, skips the rest and fails the run', async () => {
  const program = join(folder, 'interrupted.mjs')
  const runner = pathToFileURL(join(import.meta.dirname, 'test-runner.ts')).href
  const group = (name: string): unknown => ({ files: [join(folder, name)], concurrency: 1 })
  await writeFile(
    program,
    `import { runTestGroups } from '${runner}'
const stop = new AbortController()
setTimeout(() => stop.abort(), 3000)
const passed = await runTestGroups(${JSON.stringify([group('hangs.test.mjs'), group('two.test.mjs')])}, '${folder}', { signal: stop.signal })
process.exitCode = passed ? 0 : 1`,
  )
  const { exitCode, stdout } = await runProcess(['env', '-u', 'NODE_TEST_CONTEXT', process.execPath, program])
  assert.equal(exitCode, 1, stdout)
  assert.match(stdout, /✔ comes before/)
  assert.doesNotMatch(stdout, /✔ one/)
})

void test('results and the next group wait for the concurrent task of a group', async () => {
  const program = join(folder, 'beside.mjs')
  const mark = join(folder, 'mark')
  const runner = pathToFileURL(join(import.meta.dirname, 'test-runner.ts')).href
  await writeFile(
    join(folder, 'marks.test.mjs'),
    `import { mkdirSync } from 'node:fs'\nimport { test } from 'node:test'\ntest('marks', () => mkdirSync('${mark}'))`,
  )
  await writeFile(
    program,
    `import { existsSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { runTestGroups } from '${runner}'
const beside = async () => {
  while (!existsSync('${mark}')) await setTimeout(20)
  console.log('work has ended')
}
await runTestGroups([{ files: ['marks.test.mjs'], concurrency: 1, beside }, { files: ['two.test.mjs'], concurrency: 1 }], '${folder}')`,
  )
  const { stdout } = await runProcess(['env', '-u', 'NODE_TEST_CONTEXT', process.execPath, program])
  assert.match(stdout, /^work has ended\n✔ marks[^]*✔ one/)
})

/** @param calls the groups and options of consecutive calls of the runner */
async function runProgram(
  ...calls: readonly (readonly [groups: readonly object[], options: object])[]
): Promise<string> {
  const runner = pathToFileURL(join(import.meta.dirname, 'test-runner.ts')).href
  const script = `import { runTestGroups } from '${runner}'
for (const [groups, options] of ${JSON.stringify(calls)}) console.log('passed:', await runTestGroups(groups, '${folder}', options))`
  const program = join(folder, 'calls.mjs')
  await writeFile(program, script)
  return (await runProcess(['env', '-u', 'NODE_TEST_CONTEXT', process.execPath, program])).stdout
}

void test('a background group runs beside the next one at a low priority, but not beside a drill', async () => {
  const head = `import assert from 'node:assert/strict'\nimport fs from 'node:fs'\nimport { test } from 'node:test'\n`
  const bodies = {
    background: `test('background', async () => {
      while (!fs.existsSync('started')) await new Promise((resolve) => setTimeout(resolve, 20))
      assert.equal(process.getBuiltinModule('os').getPriority(), 19)
      fs.mkdirSync('ended')
      assert.fail('planted')
    })`,
    next: `test('next', () => fs.mkdirSync('started'))`,
    drill: `test('drill', () => assert.ok(fs.existsSync('ended')))`,
  }
  for (const [name, body] of Object.entries(bodies)) await writeFile(join(folder, `${name}.mjs`), head + body)
  const group = (name: string) => ({ name, files: [`${name}.mjs`], concurrency: 1 })
  const background = { ...group('background'), batched: true, inBackground: true }
  const stdout = await runProgram([[background, group('next'), { ...group('drill'), needsIdleMachine: true }], {}])
  assert.match(stdout, /✔ next[^]*✔ drill[^]*failed: background.*planted[^]*ℹ pass 2\nℹ fail 1\n[^]*passed: false/)
})

void test('runs that share a file add up their totals, failures and times', async () => {
  const options = { totalsFile: join(folder, 'totals.json') }
  const level = (name: string) => [[{ name, files: [`${name}.test.mjs`], concurrency: 1 }], options] as const
  const [, second = ''] = (await runProgram(level('bad'), level('two'))).split('passed: false')
  assert.match(second, /ℹ groups:\nℹ +[\d.]+ s {2}bad\nℹ +[\d.]+ s {2}two\n[^]*ℹ failed: breaks /)
  assert.match(second, /ℹ tests 3\nℹ suites 0\nℹ pass 1\nℹ fail 1\n/)
})

void test('.ci/run runs the second level whatever the first did, and fails if either failed', async () => {
  await cp(join(checkout, '.ci/run'), join(folder, '.ci/run'))
  const launcher = '#!/bin/sh\necho "$@"\ncase $2 in rest) exit "$REST" ;; *) exit "$QUICK" ;; esac\n'
  await writeFile(join(folder, 'firedrill'), launcher, { mode: 0o755 })
  for (const [quick, rest, expected] of ['000', '101', '011', '303'].map((codes) => codes.split(''))) {
    const environment = { ...process.env, QUICK: quick, REST: rest }
    const { exitCode, stdout } = await runProcess([join(folder, '.ci/run')], { environment })
    assert.equal(String(exitCode), expected)
    assert.match(stdout, /^test --totals (\S+)\ntest rest --totals \1\n$/)
  }
})

async function runBatched(name: string, ...bodies: readonly string[]): Promise<ProcessResult> {
  await mkdir(join(folder, name))
  const head = `import assert from 'node:assert/strict'\nimport { after, beforeEach, mock, test } from 'node:test'\n`
  const files = bodies.map(async (body, index) => {
    await writeFile(join(folder, name, `${index}.mjs`), head + body)
    return `${name}/${index}.mjs`
  })
  return runLimited(60_000, [await Promise.all(files)], true)
}

void test('batched files share a process, but not hooks, mocks or environment variables', async () => {
  const { exitCode, stdout } = await runBatched(
    'shared',
    `globalThis.calls = await Promise.resolve([])
process.env.LEAKED = 'yes'
mock.method(Math, 'abs', () => 7)
beforeEach(() => calls.push('before'))
after(() => calls.push('after'))
test('first', async () => { await new Promise(setImmediate); assert.equal(Math.abs(1), 7) })`,
    `calls.push('loaded')
test('second', () => assert.deepEqual([calls, process.env.LEAKED, Math.abs(1)], [['before', 'after', 'loaded'], undefined, 1]))`,
  )
  assert.equal(exitCode, 0, stdout)
  assert.match(stdout, /slowest files:\n(ℹ +[\d.]+ s {2}shared\/\d\.mjs\n){2}ℹ tests 2\n/)
})

for (const [name, body] of Object.entries({
  test: `test('breaks', () => assert.fail('planted'))`,
  import: `assert.fail('planted')`,
  hook: `after(() => assert.fail('planted'))\ntest('passes', () => {})`,
}))
  void test(`a failing ${name} fails its batch, and the next file still runs`, async () => {
    const { exitCode, stdout } = await runBatched(name, body, `test('next', () => {})`)
    assert.equal(exitCode, 1, stdout)
    assert.match(stdout, /✔ next[^]*ℹ failed: .*0\.mjs.*planted/)
  })

void test('a batch that exits before its last file fails', async () => {
  const { exitCode, stdout } = await runBatched('exit', 'process.exit(0)', `test('next', () => {})`)
  assert.equal(exitCode, 1, stdout)
})

void test('the areas of a large folder run in separate processes', async () => {
  const areas = ['src/judge/one', 'src/judge/two', 'shipped-stacks/reference/one', 'shipped-stacks/reference/two']
  const files = areas.map(async (area) => {
    await mkdir(join(folder, area), { recursive: true })
    await writeFile(join(folder, area, 'pid.test.mjs'), 'console.log(`pid ${process.pid}`)')
    return `${area}/pid.test.mjs`
  })
  const { stdout } = await runLimited(60_000, [await Promise.all(files)], true)
  assert.equal(new Set(stdout.match(/pid \d+/g)).size, areas.length, stdout)
})

void test('prints coverage before the totals, and counts a file that no test loads as uncovered', async () => {
  await mkdir(join(folder, 'product'))
  const source = 'export function neverCalled(): void {\n  console.log()\n}\nexport const one = 1\n'
  for (const name of ['loaded.ts', 'unloaded.ts']) await writeFile(join(folder, 'product', name), source)
  await writeFile(join(folder, 'product/loaded.test.ts'), `import './loaded.ts'`)
  const { exitCode, stdout } = await runLimited(60_000, [['product/loaded.test.ts']], true, true)
  assert.equal(exitCode, 0, stdout)
  assert.match(stdout, / 25\.0 % {2}product +8 lines, 1 of 2 files not loaded\n[^]*ℹ duration_ms [\d.]+\n$/)
})
