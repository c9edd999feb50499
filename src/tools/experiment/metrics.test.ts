// Metrics of modelled drills whose true values are known.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { failover, faultMs, modelledDrill } from '#test/fixtures/modelled-drill.ts'
import { measured, valueOf, worstOf } from './measurement.ts'
import { runOf } from './result.ts'

const lossy = failover(({ atMs, kind, isLocal }) => {
  if (!isLocal) return {}
  return kind === 'write' && atMs > faultMs - 1000 && atMs < faultMs
    ? { result: 'lost', latencyMs: 2 }
    : { latencyMs: 2 }
})
const journal = modelledDrill(lossy, { forMs: 23_000 })

test('a failover of 10 s that loses 1 s of writes', () => {
  const { metrics, problems } = runOf(journal, { coordinator: 'leader', 'quorum-rounds': 1 })
  const expected = {
    rto: 10_000,
    'first-write': 10_000,
    'others-rto': 10_000,
    rpo: 1000,
    'other-outage': 0,
    'write-latency-1': 2,
    'read-latency-2': 80,
    'minority-writes': 0,
    'majority-reads': 0.5,
  }
  for (const [name, value] of Object.entries(expected))
    assert.ok(Math.abs(valueOf(metrics[name]!) - value) <= 0.15 * value, `${name}: ${JSON.stringify(metrics[name])}`)
  assert.equal(metrics['lost-writes']?.low, journal.lost['database']!.length / journal.ackedWrites)
  assert.equal(metrics['write-minimum']?.text, '80, 160, 160 ms')
  assert.equal(metrics['near-rto']?.status, 'n/a')
  assert.match(problems['tolerated-loss']!, /were lost/)
})

test('an outage that ends with its fault is a lower bound in every time', () => {
  const { metrics } = runOf(modelledDrill(failover(), { forMs: 10_000 }))
  for (const name of ['rto', 'first-write', 'fault-rto', 'others-rto', 'longest-gap'])
    assert.equal(metrics[name]?.status, 'at least', name)
})

test('a data set that never recovers decides the times, even if it is not the first', () => {
  const broken = modelledDrill(failover(undefined, Infinity), { forMs: 10_000, rate: 10 })
  const { metrics } = runOf({ ...journal, dataSets: { one: journal, two: broken } })
  for (const name of ['rto', 'fault-rto']) assert.equal(metrics[name]?.status, 'not recovered', name)
  assert.ok(metrics['failed-elsewhere']!.low > 0.5)
})

test('availability is unknown if the fault ended prematurely', () => {
  const faults = journal.faults.map((fault) => ({ ...fault, endedNs: fault.lastNs }))
  assert.equal(runOf({ ...journal, faults }).metrics['majority-writes']?.status, 'unknown')
})

test('the worst of overlapping ranges has the highest of each bound', () => {
  assert.deepEqual(worstOf([measured(0, 10), measured(6, 7)]), measured(6, 10))
})
