// The runbook used to compare patterns, and the results extracted from its journal.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { summarizeDataSet } from '#harness/measure/verdict/data-sets.ts'
import { measure } from '#harness/measure/measure.ts'
import type { DataSetMetrics } from '#protocol/journal.ts'
import { type PatternName, patternNames } from '#protocol/reference/patterns/patterns.ts'
import { runOf } from '#test/fixtures/comparisons.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { abandonedRecord, goodRecord } from '#test/fixtures/histories.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { measurePatterns, patternRunOf, loadRegionLossRunbook } from './compare-patterns.ts'
import type { PatternMeasurement } from './patterns/comparison.ts'

async function stepsOf(pattern: PatternName): Promise<string> {
  const { method } = (await loadRegionLossRunbook(pattern, 20)).runbook
  return method
    .flatMap((step) => step.hold ?? step['wait-for']?.within ?? [])
    .map((ms) => ms / 1000)
    .join(' ')
}

void test('only an async pattern may lose writes, and its load starts more than one RPO before the fault', async () => {
  const rpos = await Promise.all(
    patternNames.map(async (each) => (await loadRegionLossRunbook(each, 20)).runbook.objectives.rpo),
  )
  assert.deepEqual(rpos, [5000, 0, 0, 0, 0])
  assert.equal(await stepsOf('cold-standby'), '10 120 60 12 120 7')
  assert.equal(await stepsOf('pilot-light'), '5 30 60 5 120 7')
})

void test('the load uses the requested rate', async () => {
  assert.equal((await loadRegionLossRunbook('active-active', 35)).runbook.load.rate, 35)
})

void test('a lossy pattern does not wait for steady state, because reads of lost orders would prevent it', async () => {
  const awaited = async (pattern: PatternName) =>
    (await loadRegionLossRunbook(pattern, 20)).runbook.method[3]?.['wait-for']?.event
  assert.deepEqual([await awaited('cold-standby'), await awaited('pilot-light')], ['write-acked', 'steady'])
})

void test('loss is summed over all data sets, and failures elsewhere over those with another home region', () => {
  const journal = measure(goodRecord())
  const dataSet = (home: DataSetMetrics['home'], failed: number | null, lostCount: number | null): DataSetMetrics => ({
    ...summarizeDataSet(journal),
    home,
    requests: { ok: 1, failed, unknown: 1 },
    rpo: { ...journal.rpo, postgres: { lostCount, windowMs: lostCount === null ? null : lostCount * 100 } },
  })
  const runWith = (last: DataSetMetrics) =>
    patternRunOf(runOf(1), { ...journal, dataSets: { orders: dataSet(a, 50, 0), two: dataSet(b, 2, 3), last } })
  const known = runWith(dataSet(c, 0, 1))
  assert.deepEqual([known.lost, known.rpoMs, known.failedElsewhere], [4, 300, 4])
  const unknown = runWith({ ...dataSet(c, null, null), unknown: { 'rpo.postgres': 'not read' } })
  assert.deepEqual([unknown.lost, unknown.rpoMs, unknown.failedElsewhere], [null, null, null])
  assert.equal(unknown.unknown['rpoMs'], 'not read')
  assert.equal(patternRunOf(runOf(1), journal).rpoMs, journal.rpo['postgres']?.windowMs)
})

void test('the RTO covers only the region loss, and an outage during the rejoin is reported separately', () => {
  const journal = measure(goodRecord())
  const loss = journal.incidents[0]!
  const timesWith = (restoredMs: number | null) => {
    const heal = { ...loss, id: 'heal-of-outage', cause: 'heal' as const, restoredMs }
    const failback = { ...loss, id: 'failback', cause: 'failback' as const, restoredMs: 99_000 }
    const worst = runOf(restoredMs, restoredMs === null ? { unknown: { restoredMs: 'of the heal' } } : {})
    const run = patternRunOf(worst, { ...journal, incidents: [loss, heal, failback] })
    return [run.restoredMs, run.otherOutageMs, Object.keys(run.unknown)]
  }
  assert.deepEqual(timesWith(82_000), [loss.restoredMs, 82_000, []])
  assert.deepEqual(timesWith(null), [loss.restoredMs, null, ['otherOutageMs']])
  assert.equal(patternRunOf(runOf(1), journal).otherOutageMs, 0)
})

void test('the longest of several other outages is reported, with the highest upper bound among them', () => {
  const journal = measure(goodRecord())
  const loss = journal.incidents[0]!
  const before = { ...loss, id: 'unexplained-1', cause: 'unexplained' as const, restoredMs: 900, resolutionMs: 400 }
  const heal = { ...loss, id: 'heal-of-outage', cause: 'heal' as const, restoredMs: 1000, resolutionMs: 50 }
  const run = patternRunOf(runOf(1), { ...journal, incidents: [before, loss, heal] })
  assert.deepEqual([run.restoredMs, run.otherOutageMs, run.otherOutageResolutionMs], [loss.restoredMs, 1000, 300])
})

void test('completed measurements are yielded even if a later world fails to start', async () => {
  let callCount = 0
  const measuring = measurePatterns({
    runs: 2,
    rate: 20,
    ready: () => (++callCount < 3 ? Promise.resolve(createFakeWorld()) : Promise.reject(new Error('no world'))),
    drillsFolder: 'unused',
    progress: { step: () => Promise.reject(new Error('broken')) },
    signal: new AbortController().signal,
  })
  const measurements: PatternMeasurement[] = []
  await assert.rejects(async () => {
    for await (const each of measuring) measurements.push(each)
  }, /no world/)
  assert.deepEqual(
    measurements.map(({ pattern, use, runs }) => [pattern, use, runs.map(({ rpoMs }) => rpoMs)]),
    [['cold-standby', { unknown: 'broken' }, [null]]],
  )
})

void test('a recovery by the cleanup is not the RTO of a pattern', () => {
  const { firstWriteMs, restoredMs, unknown } = patternRunOf(runOf(1), measure(abandonedRecord('60s', 17_000)))
  assert.deepEqual([firstWriteMs, restoredMs], [null, null])
  assert.match(unknown['restoredMs'] ?? '', /cleanup/)
})

void test('multi-writer runs the same region loss on its own stack, without a failover or an RTO objective', async () => {
  const { name, runbook } = await loadRegionLossRunbook('multi-writer', 35)
  const { topology, load, objectives, method } = runbook
  assert.deepEqual([name, topology.stack, load.rate], ['region-loss-multi-writer', 'multi-writer', 35])
  assert.deepEqual([objectives.rto, objectives.rpo], [undefined, 0])
  assert.deepEqual(
    method.filter(({ skipped }) => skipped === undefined).flatMap((step) => step['wait-for']?.event ?? []),
    ['steady', 'resynced', 'steady'],
  )
})

void test('the multi-writer stack is measured after the patterns of the reference stack', async () => {
  const measuring = measurePatterns({
    runs: 1,
    rate: 20,
    ready: () => Promise.resolve(createFakeWorld()),
    drillsFolder: 'unused',
    progress: { step: () => Promise.reject(new Error('broken')) },
    signal: new AbortController().signal,
  })
  assert.deepEqual(await Array.fromAsync(measuring, ({ pattern }) => pattern), [...patternNames, 'multi-writer'])
})
