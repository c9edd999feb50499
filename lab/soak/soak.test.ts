// Figures and verdicts from journals that are made by hand.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { measure } from '#measure/measure.ts'
import type { Check, Incident, Journal } from '#protocol/journal.ts'
import { goodRecord, ns } from '#test/fixtures/histories.ts'
import { na } from '#test/fixtures/layouts.ts'
import { collected, incidentOf } from '#test/fixtures/planted-journals.ts'
import { availabilityOf, mtbfOf, mttrOf } from './estimates.ts'
import { isUnknown, type SoakFigures, soakFigures } from './figures.ts'
import { safetyChecks, soakOf } from './soak.ts'
import { renderSoak } from './words.ts'

const good = measure(goodRecord())
const slo = 0.75

/** Of a load of 100 s, which begins 1 s after the drill. */
function journalOf(incidents: readonly Incident[], more: Partial<Journal> = {}): Journal {
  const requests = { ok: 950, failed: 30, unknown: 20 }
  return { ...good, loadNs: { from: ns(1000), to: ns(101_000) }, incidents: [...incidents], requests, ...more }
}

function figuresOf(journal: Journal): SoakFigures {
  const figures = soakFigures(journal, slo)
  assert.ok(!isUnknown(figures))
  return figures
}

const out = (id: string, atMs: number, restoredMs: number | null): Incident => incidentOf(id, atMs, { restoredMs })
const verdictOf = (journal: Journal): string => soakOf(journal, {}, slo).verdict
const screenOf = (journal: Journal): string => renderSoak(soakOf(journal, {}, slo))

void test('a fault that clients did not notice is no failure; an outage without a fault is one', () => {
  const journal = journalOf([out('f1', 11_000, 2000), out('f2', 30_000, 0), out('unexplained-1', 50_000, 3000)])
  const figures = figuresOf(journal)
  assert.deepEqual([figures.faultsInjected, figures.failures, figures.upMs, figures.downMs], [1, 2, 95_000, 5000])
  assert.deepEqual(figures.mtbfMs, mtbfOf(2, 95_000))
  assert.deepEqual(figures.mttrMs, mttrOf(2, 5000))
  assert.deepEqual(figures.availabilityByTime, availabilityOf(2, 95_000, 5000))
  assert.deepEqual(figures.availabilityByRequests, { value: 0.95, ok: 950, all: 1000 })
  assert.deepEqual([figures.budgetSpentByTime, figures.budgetSpentByRequests, figures.resolutionMs], [0.2, 0.2, 100])
  assert.match(screenOf(journal), /^MTBF +47\.50 s \(95 % interval: 13\.15 s to 6\.5 min\)$/m)
})

void test('incidents that overlap are one failure, and their time counts once', () => {
  const figures = figuresOf(journalOf([out('f1', 11_000, 10_000), out('f2', 12_000, 1000), out('f3', 20_000, 5000)]))
  assert.deepEqual(figures.outages, [{ fromMs: 10_000, toMs: 24_000, incidents: ['f1', 'f2', 'f3'], open: false }])
  assert.deepEqual([figures.failures, figures.downMs], [1, 14_000])
})

void test('an incident without a restored time makes every figure by time unknown, with its reason', () => {
  const unknown = { 'incidents[1].restoredMs': 'a client was late' }
  const journal = journalOf([out('f1', 11_000, 2000), out('f2', 30_000, null)], { unknown })
  const figures = figuresOf(journal)
  const why = 'when service was back after f2 is unknown (a client was late)'
  assert.deepEqual(figures.failures, { unknown: why, atLeast: 1 })
  assert.deepEqual(figures.availabilityByTime, { unknown: why, atMost: 0.98 })
  for (const name of ['upMs', 'downMs', 'mtbfMs', 'mttrMs', 'budgetSpentByTime', 'nineMore'] as const)
    assert.ok(isUnknown(figures[name]), name)
  assert.equal(figures.budgetSpentByRequests, 0.2)
  assert.equal(verdictOf(journal), 'unknown')
  assert.match(screenOf(journal), /^down time +unknown, at least 2\.00 s$[^]*a client was late/m)
})

void test('an outage that goes on at the end is a failure, and leaves down time, MTTR and availability unknown', () => {
  const journal = journalOf([out('f1', 11_000, 2000), incidentOf('f2', 91_000, { restoredMs: null, stillOutMs: 9900 })])
  const figures = figuresOf(journal)
  assert.deepEqual([figures.failures, figures.upMs, figures.mtbfMs], [2, 88_000, mtbfOf(2, 88_000)])
  const unknown = 'the outage of f2 was still going on when the load ended'
  assert.deepEqual(figures.downMs, { unknown, atLeast: 11_900 })
  assert.ok(isUnknown(figures.mttrMs) && isUnknown(figures.availabilityByTime))
  assert.equal(verdictOf(journal), 'unknown')
})

void test('missing operations may hide an outage', () => {
  const requests = { ok: null, failed: null, unknown: null }
  const collection = { [na]: collected(300, { missing: 160 }) }
  const figures = figuresOf(journalOf([], { requests, collection, unknown: { 'requests.ok': 'some are missing' } }))
  assert.deepEqual(figures.mtbfMs, { unknown: 'an outage may hide in 160 missing operations of na' })
  assert.deepEqual(figures.availabilityByRequests, { unknown: 'some are missing' })
})

void test('a soak without a failure passes, and bounds the MTBF; one without load has no figures', () => {
  assert.equal(verdictOf(journalOf([])), 'pass')
  assert.match(screenOf(journalOf([])), /^MTBF +more than 27\.11 s/m)
  assert.match(screenOf(journalOf([], { loadNs: null })), /^unknown: no load ran\nUNKNOWN/m)
})

void test('a budget that is exceeded is told, and the soak passes', () => {
  assert.match(screenOf(journalOf([out('f1', 11_000, 50_000)])), /by time: 200 % spent \(exceeded\)[^]*^PASS/m)
})

void test('only a safety check fails a soak, of any data set, also one that was interrupted', () => {
  const withCheck = (name: string, status: Check['status']): Journal =>
    journalOf([], { checks: [{ name, status, reason: 'planted' }] })
  for (const name of safetyChecks) {
    assert.ok(
      good.checks.some((each) => each.name === name),
      `drills have no check ${name}`,
    )
    assert.deepEqual([verdictOf(withCheck(name, 'fail')), verdictOf(withCheck(name, 'unknown'))], ['fail', 'unknown'])
  }
  assert.match(screenOf(withCheck('no unexplained outage', 'fail')), /^note: no unexplained outage: planted\nPASS/m)
  const interrupted = journalOf([], { interruption: 'interrupted by SIGINT' })
  assert.equal(verdictOf(interrupted), 'unknown')
  const both = soakOf(interrupted, { stock: withCheck('no split brain', 'fail') }, slo)
  assert.deepEqual([both.verdict, both.violations], ['fail', ['stock: no split brain: planted']])
})
