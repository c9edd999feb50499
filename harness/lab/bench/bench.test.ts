// Benchmark logic that needs no world.
import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { plainTopology } from '#test/fixtures/plain-stack.ts'
import { plainRecord } from '#test/fixtures/plain-histories.ts'
import { goodRecord } from '#test/fixtures/histories.ts'
import { measure } from '#harness/measure/measure.ts'
import { unrecoveredJournal, journalWithMissingOperations } from '#test/fixtures/planted-journals.ts'
import { loadRunbook } from '#harness/runbook/validate.ts'
import { distribution } from '#harness/report/distribution.ts'
import { loadBenchRunbook, loadBenchRunbooks, summarizeRun, shortenHolds, summarizeFailoverBench } from './failover.ts'
import { resumeState, writeState } from './state.ts'

void test('a distribution excludes null values from n', () => {
  assert.deepEqual(distribution([3, null, 1, 2]), { n: 3, min: 1, median: 2, max: 3 })
  assert.deepEqual(distribution([4, 1]), { n: 2, min: 1, median: 2.5, max: 4 })
  assert.equal(distribution([null]), null)
})

void test('shortening changes only the holds, and leaves enough time to measure recovery', async () => {
  const { runbook } = await loadRunbook('region-loss', { set: [], canApprove: false })
  const short = shortenHolds(runbook.method)
  assert.deepEqual(
    short.filter((step) => step.hold === undefined),
    runbook.method.filter((step) => step.hold === undefined),
  )
  const holdsMs = short.flatMap((step) => step.hold ?? [])
  assert.deepEqual(holdsMs, [5000, 7000, 7000])
})

void test('a custom runbook keeps its own load rate', async () => {
  const shipped = await loadRunbook('region-loss', { set: [], canApprove: false })
  const rates = [
    (await loadBenchRunbook('region-loss')).runbook.load.rate,
    (await loadBenchRunbook(shipped.file)).runbook.load.rate,
  ]
  assert.deepEqual(rates, [100, shipped.runbook.load.rate])
})

void test('shortened holds keep their expectations', async () => {
  const { runbook } = await loadRunbook('control-plane-loss', { set: [], canApprove: false })
  assert.deepEqual(
    shortenHolds(runbook.method).map((step) => step.expect),
    runbook.method.map((step) => step.expect),
  )
})

const parameters = { runs: 2, runbooks: ['a-drill'], images: ['firedrill-node:one'], topology: '' }

void test('an interrupted benchmark resumes; a finished one, or one with other parameters, starts over', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'firedrill-bench-'))
  try {
    const file = join(folder, 'deep', 'state.json')
    assert.deepEqual(await resumeState(file, parameters), [])
    const run = summarizeRun(measure(goodRecord()), 'drills/one')
    await writeState(file, { asked: parameters, complete: false, runs: [run], metrics: {} })
    assert.deepEqual(await resumeState(file, parameters), [run])
    assert.deepEqual(await resumeState(file, { ...parameters, runs: 3 }), [])
    await writeState(file, { asked: parameters, complete: false, runs: [run], metrics: {} })
    assert.deepEqual(await resumeState(file, { ...parameters, images: ['firedrill-node:two'] }), [], 'different images')
    await writeState(file, { asked: parameters, complete: true, runs: [run, run], metrics: {} })
    assert.deepEqual(await resumeState(file, parameters), [])
    assert.ok((await readFile(`${file}.previous`, 'utf8')).includes('drills/one'))
  } finally {
    await rm(folder, { recursive: true })
  }
})

void test('metrics are grouped by runbook, and a failed run is named and fails the benchmark', () => {
  const run = summarizeRun(measure(goodRecord()), 'drills/one')
  const good = summarizeFailoverBench([run, { ...run, firstWriteMs: 2050 }], ['a-drill'])
  assert.match(good.screen, /a-drill \(2 of 2 passed\) +first write +2 +1050 ms +1550 ms +2050 ms/)
  assert.equal(good.verdict, 'pass')
  const record = goodRecord()
  const failed = summarizeRun(
    measure({ ...record, runbook: { ...record.runbook, objectives: { rto: 1 } } }),
    'drills/two',
  )
  const mixed = summarizeFailoverBench([run, failed, { ...run, verdict: 'unknown' }], ['a-drill'])
  assert.match(mixed.screen, /^fail {2}a-drill: rto 0\.90-1\.05 s \(drills\/two\)$/m)
  assert.equal(mixed.verdict, 'fail')
})

void test('unknown metrics are excluded from n, and each reason is printed once', () => {
  const known = summarizeRun(measure(goodRecord()), 'drills/one')
  const missing = summarizeRun({ ...journalWithMissingOperations(), runbook: 'a-drill' }, 'drills/two')
  const out = summarizeRun({ ...unrecoveredJournal(), runbook: 'a-drill' }, 'drills/three')
  const { screen } = summarizeFailoverBench([known, missing, out], ['a-drill'])
  assert.match(screen, /a-drill .*\n +restored +1 +1050 ms +1050 ms +1050 ms +1 unknown, 1 not recovered\n/)
  assert.match(screen, /^ +lost +2 +0 +0 +0 +1 unknown$/m)
  assert.equal(
    screen.match(/unknown in 1 run: lost, split brain, failed requests: 160 operations of na are missing/g)?.length,
    1,
  )
})

void test('another stack gets the generic runbooks, and its loss is read from its own store', async () => {
  const runbooks = await loadBenchRunbooks([], plainTopology)
  assert.deepEqual(
    runbooks.map(({ name }) => name),
    ['region-loss', 'region-partition', 'region-freeze'],
  )
  assert.ok((summarizeRun(measure(plainRecord()), 'drills/one').lost ?? 0) > 0)
})
