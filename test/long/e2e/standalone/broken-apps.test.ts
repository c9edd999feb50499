// Runs database-failover on an app that has another defect in each mode.
import assert from 'node:assert/strict'
import { afterEach, test } from 'node:test'
import { journal as journalShape, type Journal } from '#schema/journal.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { testWorldName } from '#test/rigs/world-name.ts'

const world = testWorldName('broken-app')

afterEach(() => firedrill('down', '--world', world))

/** @param expected one pattern for each row of the table of modes */
async function drill(topology: string, defects: string, expected: readonly RegExp[]): Promise<Journal> {
  const stack = [
    '--topology',
    `test/fixtures/broken-app/${topology}`,
    '--set',
    `topology.environment.DEFECTS=${defects}`,
  ]
  const options = ['--world', world, '--yes', '--no-dashboard', '--json']
  const { stdout, stderr } = await firedrill('run', 'database-failover', ...stack, ...options)
  assert.notEqual(stdout, '', stderr)
  const journal = journalShape.parse(JSON.parse(stdout))
  assert.equal(journal.interruption, null)
  for (const [index, pattern] of expected.entries()) assert.match(journal.tables![0]!.rows[index]!.join(' '), pattern)
  assert.deepEqual(new Set(journal.incidents.map(({ cause }) => cause)), new Set(['fault']))
  return journal
}

void test('a crash, hung connections, one bad connection and swallowed errors each fail their own mode', async () => {
  const journal = await drill('topology.yaml', 'crash hang one-bad swallow', [
    /^reset missed still down .* app\.local exited/,
    /^silent missed .* connections hung/,
    /^read-only missed/,
    /^new-address missed .* acknowledged writes lost/,
  ])
  assert.equal(journal.verdict, 'fail')
  assert.match(journal.incidents[0]?.diagnosis?.causes[0]?.evidence?.text ?? '', /Error: /i)
})

void test('an app that saturates the CPUs after a failover fails, although it waits for them', async () => {
  const journal = await drill('topology.yaml', 'spin none none none', [/^reset missed still down/])
  assert.equal(journal.verdict, 'fail')
  assert.equal(journal.machineLoad?.cpuWait?.host, 'app.local')
  assert.ok(journal.machineLoad.cpuWait.ms > 10_000)
})

void test('a check that needs no database, or bypasses the pool, gives unknown', async () => {
  const journal = await drill('check.yaml', 'static bypass none', [
    /^reset unknown requests succeeded while the database was down/,
    /^silent unknown the workload used none of the app's 10 open connections/,
    /^read-only not tested/,
    /^new-address met/,
  ])
  assert.equal(journal.verdict, 'unknown')
})
