import assert from 'node:assert/strict'
import { test } from 'node:test'
import { titleOf } from '#schema/runbook/titles.ts'
import { readDrill } from './drill-results.ts'

const ns = (seconds: number): string => String(seconds * 1e9)
const downtimes = { usualMs: 5000, longMs: 30_000, optionalMs: 40_000 }

function journalWith(keys: object): object {
  return { rto: { restoredMs: null, resolutionMs: null }, rpo: {}, incidents: [], faults: [], steps: [], ...keys }
}

function outage(fromSeconds: number, seconds: number): object {
  return { t0: { ns: ns(fromSeconds) }, restoredMs: seconds * 1000, ongoingOutageMs: null }
}

function step(kind: string, title: string, fromSeconds: number, toSeconds: number): object {
  return { kind, title, fromNs: ns(fromSeconds), toNs: ns(toSeconds) }
}

void test('a drill needs its outages and its fixed holds, and their overlap counts once', () => {
  const steps = [
    step('hold', titleOf({ hold: 2000 }), 0, 2),
    step('hold', titleOf({ hold: 3000 }), 8, 11),
    step('hold', titleOf({ hold: 5000, until: 'recovered' }), 11, 16),
    step('action', 'Request a failback', 16, 29),
  ]
  const { neededSeconds, downtimeSeconds } = readDrill(journalWith({ steps, incidents: [outage(2, 8), outage(20, 3)] }))
  assert.deepEqual([neededSeconds, downtimeSeconds], [14, 0])
})

void test('a case at rest needs its recovery, and the results of each case that ran are kept', () => {
  const atRest = journalWith({ isAtRest: true, steps: [step('action', 'Request a failover', 1, 5)] })
  const rpo = { database: { lostCount: 2, windowMs: 104 } }
  const underLoad = journalWith({ rto: { restoredMs: 8000, resolutionMs: 50 }, rpo, incidents: [outage(20, 8)] })
  const cases = [{ name: 'at-rest', journal: atRest }, { name: 'under-load', journal: underLoad }, { name: 'skipped' }]
  const { neededSeconds, drill } = readDrill({ ...underLoad, cases })
  assert.equal(neededSeconds, 12)
  const recovery = { rtoMs: 8000, rtoResolutionMs: 50, rpo }
  const unmeasured = { rtoMs: null, rtoResolutionMs: null, rpo: {} }
  assert.deepEqual(drill, { ...recovery, cases: { 'at-rest': unmeasured, 'under-load': recovery } })
})

void test('each failover has its stated downtime, however long its outage was', () => {
  const faults = [
    { id: 'reset', firstNs: ns(0), store: { isOptional: false } },
    { id: 'long-outage', firstNs: ns(10), store: { isOptional: false } },
    { id: 'long-outage', firstNs: ns(50), store: { isOptional: true } },
  ]
  const { neededSeconds, downtimeSeconds } = readDrill(journalWith({ faults, incidents: [outage(0, 7)] }), downtimes)
  assert.deepEqual([neededSeconds, downtimeSeconds], [77, 75])
})
