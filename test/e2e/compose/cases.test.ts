// Runs four cases on an app that crashes when its connections are closed. The second case must not inherit the damage.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { journal as journalShape } from '#schema/journal/journal.ts'
import { resultOf } from '#schema/journal/rules.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { testWorldName } from '#test/rigs/world-name.ts'

const world = testWorldName('cases')
const stack = ['--topology', 'test/fixtures/broken-app/topology.yaml', '--set', 'topology.environment.DEFECT=crash']
const effect = '{ within: 10s, url: "postgres://notes:${POSTGRES_PASSWORD}@db/notes", query: SELECT key FROM notes }'
stack.push('--set', `topology.workload.effect=${effect}`, '--set', 'topology.workload.write.id=/id')
stack.push('--set', 'topology.dependencies.db.provider=rds')
const run = (...options: string[]) => firedrill('run', 'database-failover', ...stack, '--world', world, ...options)

// A world that `up` has started is kept for the second drill.
before(async () => {
  const { exitCode, stderr } = await firedrill('up', ...stack, '--world', world, '--no-dashboard')
  assert.equal(exitCode, 0, stderr)
})
after(() => firedrill('down', '--world', world))

void test('each case has its own verdict, and only a damaged app is restarted', async () => {
  const { stdout, stderr, exitCode } = await run(
    '--case',
    'reset,silent,read-only,crash',
    '--rate',
    '20',
    '--no-dashboard',
    '--json',
  )
  assert.equal(exitCode, 1, stderr)
  const { drill, cases = [] } = journalShape.parse(JSON.parse(stdout))
  const [reset, silent, readOnly, , , crash] = cases.map(({ journal }) => journal)
  assert.deepEqual(
    cases.map(({ status }) => status),
    ['fail', 'pass', 'fail', 'not-selected', 'not-selected', 'fail'],
    stdout,
  )
  for (const own of [reset!, readOnly!, crash!]) assert.match(resultOf(own, 'app-recovery').reason, /app\.local exited/)
  assert.match(reset!.incidents[0]?.diagnosis?.causes[0]?.evidence?.text ?? '', /Error: /i)
  assert.partialDeepStrictEqual(reset!.restarts, [{ when: 'after', reason: 'app.local exited' }])
  const { commitsInDoubt = 0, commitGateError, emptiedTables } = reset!.faults[0]!
  assert.ok(commitsInDoubt > 0, commitGateError)
  assert.deepEqual(emptiedTables, ['cache'])
  assert.partialDeepStrictEqual(crash!.faults[0]!.crash, {
    lossySettings: [{ setting: 'unlogged tables (cache)' }],
    hasReturned: true,
  })
  assert.deepEqual(silent!.restarts, [])
  assert.equal(reset!.rpo['database']?.lostCount, 0)
  for (const own of [reset!, silent!])
    assert.match(resultOf(own, 'effect').reason, /^(\d+) of \1 jobs finished.*none was lost/)
  const markers = (own = reset) => Number(/all (\d+) marker/.exec(resultOf(own!, 'earlier-data-survives').reason)![1])
  assert.ok(markers(silent) > 2 * markers(reset), "the second case must look up the first one's writes")

  assert.match(readFileSync(join('drills', drill, 'junit.xml'), 'utf8'), /name="db-reset"[^>]*><failure /)
  assert.equal((await firedrill('report', drill, '--recompute')).exitCode, 0)
  const summary = (await firedrill('report', drill)).stdout.replaceAll(/\s+/g, ' ')
  assert.match(
    summary,
    /RDS selects db-reset, db-new-address, db-long-outage \(120 s\).* db-long-outage \(not selected\)/,
  )
  assert.match((await run('--failed', '--dry-run')).stdout, /case db-reset\n.*case db-silent: not documented for RDS/s)
})

void test('repeated effects and reused IDs fail a drill', async () => {
  const options = [...stack, '--world', world, '--no-dashboard', '--json']
  const { stdout, stderr, exitCode } = await firedrill('run', 'test/fixtures/broken-app/repeat.yaml', ...options)
  assert.equal(exitCode, 1, stderr)
  const journal = journalShape.parse(JSON.parse(stdout))
  const describe = (rule: string): string => `${resultOf(journal, rule).status}: ${resultOf(journal, rule).reason}`
  assert.match(describe('effect'), /^fail: .*[1-9]\d* (was|were) repeated/)
  assert.match(describe('one-id-per-write'), /^fail: clients received \d+ IDs? more than once/)
})
