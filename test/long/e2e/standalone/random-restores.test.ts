// After each of several fuzzed runs, every store covers the run, and a random point restores correctly.
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { caseFolder } from '#record/drill-manifest.ts'
import { findDrill, operationsOf } from '#report/stored/past-drill.ts'
import { belongsTo } from '#schema/topology/data-set.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { asReference, ordersView } from '#shipped-stacks/reference/control/data-set-view.ts'
import { checkRecovery, historyOf, type RunHistory } from '#test/restore-oracle/recovery-invariants.ts'
import { sampleWal } from '#test/restore-oracle/sample-wal.ts'
import { assertPassed } from '#test/rigs/assert-passed.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { acquireSharedWorld, releaseSharedWorld, sharedWorldName } from '#test/rigs/take-world.ts'
import { SeededRandom } from '#util/random.ts'

const seed = 500
const topology = ['--set', 'topology.backups=true']

after(releaseSharedWorld)
const view = ordersView(asReference(await acquireSharedWorld(...topology)))
const runs: RunHistory[] = []
const faults: Journal['faults'][] = []

for (const run of [1, 2, 3, 4])
  void test(`a random point restores correctly after run ${run}`, async (context) => {
    const stop = new AbortController()
    const samples = sampleWal(view, stop.signal)
    const options = ['--world', sharedWorldName, '--seed', `${seed}`, '--case', `run-${run}`, '--rate', '20', '--json']
    const { stdout } = await firedrill('fuzz', ...options, ...topology, '--no-dashboard').finally(() => stop.abort())
    const whole = JSON.parse(stdout) as Journal
    const journal = whole.cases![run - 1]!.journal!
    assertPassed(journal)
    const operations = await Array.fromAsync(
      operationsOf(caseFolder(await findDrill('drills', whole.drill), journal.case!)),
    )
    runs.push(historyOf({ journal, operations: operations.filter(belongsTo(journal.dataSet)) }, samples))
    faults.push(journal.faults)
    const checks = await checkRecovery(view, runs, faults, new SeededRandom(seed, run))
    for (const { invariant, variant, status, reason } of checks) {
      context.diagnostic(`${invariant} (${variant}): ${reason}`)
      assert.equal(status, 'pass', reason)
    }
  })
