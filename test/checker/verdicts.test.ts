// The audit accepts the product's verdicts and finds planted wrong ones.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { measure } from '#test/fixtures/measure.ts'
import { abandonedRecord, goodRecord, starvedSamples } from '../fixtures/histories.ts'
import { toDrillFiles } from './as-files.ts'
import { differences, journalFile } from './journal-metrics.ts'
import { computeCheckerMetrics } from './metrics.ts'
import { unsupportedVerdicts } from './verdicts.ts'

void test('finds an excuse that the samples do not support', () => {
  const good = goodRecord()
  const runbook = { ...good.runbook, objectives: { rto: 500, 'longest-gap': 500 } }
  const record = { ...good, runbook, samples: starvedSamples(5000, 7000) }
  const [files, journal] = [toDrillFiles(record), measure(record)]
  assert.deepEqual(unsupportedVerdicts(files, record.samples, journal), [])
  for (const samples of [[], starvedSamples(5000, 7000, 30), starvedSamples(10_000, 30_000)])
    assert.equal(unsupportedVerdicts(files, samples, journal).length, 2)
})

void test('finds an RTO that only the cleanup met', () => {
  const record = abandonedRecord('60s', 17_000)
  const [files, journal] = [toDrillFiles(record), measure(record)]
  assert.deepEqual(unsupportedVerdicts(files, [], journal), [])
  for (const result of journal.objectives.flatMap(({ incidents }) => incidents)) result.status = 'met'
  assert.deepEqual(unsupportedVerdicts(files, [], journal), [
    'rto: reported as met, but outage lasted until the drill intervened',
    'rto: reported as met, but outage has only a lower bound',
    'rto-first-write: reported as met, but outage has only a lower bound',
  ])
})

void test('agrees that an abandoned wait for a failover leaves only lower bounds', () => {
  const record = abandonedRecord('60s', 6000)
  const journal = journalFile.parse(measure(record))
  assert.equal(journal.incidents[0]?.restoredRange?.highMs, null)
  assert.deepEqual(differences(computeCheckerMetrics(toDrillFiles(record)), journal), [])
})

void test('finds an excessive error rate that passed', () => {
  const good = goodRecord()
  const operations = good.operations.map((each) =>
    each.seq % 40 === 0 ? { ...each, outcome: 'unknown' as const } : each,
  )
  const record = { ...good, operations }
  assert.deepEqual(unsupportedVerdicts(toDrillFiles(record), [], measure(record)), [])
  assert.match(unsupportedVerdicts(toDrillFiles(record), [], measure(good)).join(), /^error rate: passed, but [1-9]/)
})
