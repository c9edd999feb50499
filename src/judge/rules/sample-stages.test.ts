// How often a service with independent errors passes, if the drill decides when its sample ends.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { recordOf, write } from '#test/fixtures/histories.ts'
import { plainTopology } from '#test/fixtures/plain-stack.ts'
import { createRandom } from '#util/random.ts'
import type { ClientOperation } from '../measure/history/operations.ts'
import { observeAvailability } from '../measure/incidents/availability.ts'
import { thresholdsOf } from '../measure/incidents/windows.ts'
import type { Drill } from '../measure/measure.ts'
import { takeSample } from '../measure/metrics/error-rate.ts'
import { policy } from '../policy.ts'
import { sampleSize } from '../measure/load-sample.ts'
import type { MeasurementContext } from '../measure/incidents/context.ts'
import { livenessRules } from './liveness.ts'
import { findSampleNeed } from './observation-time.ts'

const intervalMs = 20
/** One poll for each stage. More would take longer, and could not pass more often. */
const pollMs = 2000
/** The time that the clients need to stop. */
const overrunMs = 500
const maxMs = 60_000
const successes = Array.from({ length: maxMs / intervalMs }, (_, seq) =>
  write(seq * intervalMs + 1, seq * intervalMs + 10, 1),
)
const failures = successes.map((operation): ClientOperation => ({ ...operation, outcome: 'failed' }))
const areas = [successes[0]!.area]
const runbook = {
  ...recordOf([[0, { hold: '5s' }]], [], { load: { from: areas, rate: '50/s' } }).runbook,
  topology: plainTopology,
  'steady-state-hypothesis': { 'success-rate': 0.99, p99: 500 },
}
const rule = livenessRules.find(({ id }) => id === 'error-rate')!

/** Samples a service whose last change was at time 0. */
function sampleClients(errorRate: number, seed: number): { readonly isPass: boolean; readonly endMs: number } {
  const random = createRandom(seed, 0)
  const history = successes.map((success, seq) => (random() < errorRate ? failures[seq]! : success))
  const isComplete = (nowMs: number): boolean => {
    const service = observeAvailability(history.slice(0, nowMs / intervalMs), runbook, false, [])
    const services = new Map([[areas[0], service]])
    const context = { record: { runbook }, thresholds: thresholdsOf(runbook), availability: services, isolations: [] }
    return findSampleNeed(context as unknown as MeasurementContext, { fromMs: 0, toMs: nowMs }) === undefined
  }
  let endMs = policy.minObservationMs
  while (endMs < maxMs && !isComplete(endMs)) endMs += pollMs
  const load = { fromMs: 0, toMs: endMs + overrunMs }
  const service = observeAvailability(history.slice(0, load.toMs / intervalMs), runbook, false, [])
  const sample = takeSample([service], load, sampleSize(runbook, areas.length))
  const drill = { context: { thresholds: thresholdsOf(runbook), load }, sample } as unknown as Drill
  return { isPass: [rule.judge(drill)].flat().every(({ status }) => status === 'pass'), endMs }
}

function passesIn1000Runs(errorRate: number): number {
  return Array.from({ length: 1000 }, (_, seed) => sampleClients(errorRate, seed)).filter(({ isPass }) => isPass).length
}

void test('a flawless service is watched for the minimum time', () => {
  assert.deepEqual(sampleClients(0, 1), { isPass: true, endMs: policy.minObservationMs })
})

void test('reads that miss their keys complete the sample only once the lost writes are known', () => {
  const history = successes
    .slice(0, 255)
    .map((success, seq): ClientOperation => (seq % 20 === 19 ? { ...success, stale: true } : success))
  const availability = new Map([[areas[0], observeAvailability(history, runbook, false, [])]])
  const needWith = (lost: MeasurementContext['lost']) => {
    const context = { record: { runbook }, thresholds: thresholdsOf(runbook), availability, isolations: [], lost }
    return findSampleNeed(context as unknown as MeasurementContext, { fromMs: 0, toMs: history.length * intervalMs })
  }
  assert.deepEqual([needWith(null), needWith([])], ['up to 790 operations without an outage', undefined])
})

void test('twice the allowed error rate passes at most 3 % of the time', (context) => {
  const passes = passesIn1000Runs(0.02)
  context.diagnostic(`${passes} passes`)
  assert.ok(passes <= 30)
})

void test('half the allowed error rate passes at least 94 % of the time', (context) => {
  const passes = passesIn1000Runs(0.005)
  context.diagnostic(`${passes} passes`)
  assert.ok(passes >= 940)
})
