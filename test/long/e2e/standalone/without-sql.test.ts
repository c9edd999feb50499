// An app whose only dependency is a single MongoDB, from `init` to a verdict.
import assert from 'node:assert/strict'
import { appendFileSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { firedrill } from '#test/rigs/firedrill.ts'
import { testWorldName } from '#test/rigs/world-name.ts'

/** Returns the drafted topology, and a function that drills it. */
async function init(context: TestContext) {
  const folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-without-sql-'))
  const world = ['--world', testWorldName('without-sql')]
  context.after(async () => {
    await firedrill('down', ...world)
    folder.remove()
  })
  await firedrill('init', folder.path, '--from', 'test/fixtures/mongodb-app/compose.yaml')
  const file = join(folder.path, 'firedrill.yaml')
  async function run(...options: string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await firedrill(
      'run',
      '--topology',
      file,
      '--no-dashboard',
      ...world,
      ...options,
    )
    return `exit ${exitCode}\n${stderr}${stdout}`
  }
  return { file, run }
}

function replaceIn(file: string, from: string, to: string): void {
  writeFileSync(file, readFileSync(file, 'utf8').replace(from, to))
}

void test('the draft needs no edit, and a sound app passes', async (context) => {
  const { run } = await init(context)
  assert.match(await run('--case', 'reset,silent'), /^exit 0.*reaches db/s)
})

void test('with a URL, the final read finds the writes that the app lost', async (context) => {
  const { file, run } = await init(context)
  replaceIn(file, 'port: 27017', 'url: mongodb://db/shop')
  appendFileSync(file, "workload: { write: { put: 'http://app:8080/notes/{key}' }, verify: { query: notes._id } }\n")
  assert.match(await run('--case', 'reset', '--set', 'environment.HIDE_ERRORS=yes'), /^exit 1.*writes\s+were\s+lost/s)
})

void test('a port that never opens is named before the first fault, and the world is removed', async (context) => {
  const { file, run } = await init(context)
  replaceIn(file, 'port: 27017', 'port: 27018')
  const output = await run('--set', 'topology.ready-within=1m')
  assert.match(output, /^exit 3.*db listens on port 27017, but not on\s+27018/s)
  assert.doesNotMatch(output, /is kept/)
})
