import assert from 'node:assert/strict'
import { test } from 'node:test'
import { steeringResults, type SteeringTime } from '#schema/steering/results.ts'
import { ns } from '#test/fixtures/histories.ts'
import { a, eu, na } from '#test/fixtures/layouts.ts'
import { detected, expiring, type Scenario, steeredRecord, steeringEvent } from '#test/fixtures/steered-histories.ts'
import { measure } from '#test/fixtures/measure.ts'
import type { DrillRecord } from '../record.ts'

const changeIn = (record: DrillRecord) => steeringResults.parse(measure(record).steering).changes[0]!
const changeOf = (scenario: Scenario) => changeIn(steeredRecord(scenario))
const obedient = (scenario: Scenario) => changeOf(scenario).recovery[1]!
const measured = (lowMs: number, highMs: number) => ({ status: 'measured', lowMs, highMs })

function assertBounds(time: SteeringTime | null | undefined, trueMs: number, maxWidthMs = 2000): void {
  const message = `${JSON.stringify(time)} for ${trueMs}`
  assert.ok(time?.status === 'measured', message)
  assert.ok(time.lowMs <= trueMs && trueMs <= time.highMs && time.highMs - time.lowMs <= maxWidthMs, message)
}

void test('the bounds contain the true curve, also of groups that moved before their first request', () => {
  for (const rate of [3, 7, 20]) {
    const { affected, unaffected, p50, p90, all, curve, prediction, resolutionMs } = obedient({ rate, seed: rate })
    const gapMs = 20_000 / rate
    assert.deepEqual([affected, unaffected, prediction?.matches], [20, 20, true])
    assert.deepEqual(prediction?.uniform, { fromMs: 2000, toMs: 32_000 })
    assertBounds(p50, 16_250, 2 * gapMs)
    assertBounds(p90, 28_250, 2 * gapMs)
    assertBounds(all, 31_250, 2 * gapMs)
    assert.ok(Math.abs(resolutionMs! / gapMs - 1) < 0.3)
    for (const { ms, low, high } of curve) {
      const percent = 5 * Math.min(20, Math.max(0, Math.round((ms - 2000) / 1500)))
      assert.ok(low <= percent && percent <= high, `at ${ms} ms`)
    }
  }
})

void test('clients that are early, late or simultaneous contradict the prediction, as does one straggler', () => {
  const straggler: Scenario['movesMs'] = (operation) =>
    operation.group === 19 ? 36_000 : expiring(2000, 30_000)(operation)
  for (const movesMs of [expiring(2000, 22_000), expiring(8000, 24_000), () => 17_000, straggler])
    assert.equal(obedient({ movesMs }).prediction?.matches, false)
})

void test('too few operations confirm neither a recovery nor the prediction', () => {
  const { all, prediction } = obedient({ rate: 0.4 })
  assert.deepEqual([all?.status, prediction?.matches], ['unknown', null])
})

void test('a group that moved between its last request and the heal is unknown', () => {
  assert.equal(obedient({ movesMs: ({ group }) => (group === 3 ? 44_999 : 1000) }).all?.status, 'unknown')
})

void test('populations are weighted by the mix, and the heal recovers nobody', () => {
  const [all, , slow, once] = changeOf({
    steering: {
      mode: 'dns',
      ttl: '5s',
      'min-ttl': '30s',
      populations: { obedient: 70, 'min-ttl': 25, 'resolve-once': 5 },
    },
    movesMs: (operation) =>
      operation.population === 'resolve-once'
        ? Infinity
        : expiring(2000, operation.population === 'min-ttl' ? 30_000 : 5000)(operation),
  }).recovery
  assert.deepEqual([all?.curve.at(-1), all?.all?.status], [{ ms: 45_000, low: 95, high: 95 }, 'not recovered'])
  assertBounds(all?.p90, 25_250, 6000)
  assert.deepEqual([slow?.prediction?.uniform?.toMs, slow?.prediction?.matches], [32_000, true])
  assert.deepEqual([once?.affected, once?.p50?.status, once?.prediction?.matches], [20, 'not recovered', true])
})

void test('a request that hangs until the heal is no recovery', () => {
  const override: Scenario['override'] = (_, ms) => ms > 44_600 && ms < 45_000 && { outcome: 'ok', doneMs: 55_010 }
  assert.equal(obedient({ movesMs: () => Infinity, override }).curve.at(-1)?.high, 0)
})

void test('a success during a gray failure is no recovery', () => {
  for (const steering of ['glb', 'dns'] as const) {
    const override: Scenario['override'] = ({ kind }, ms) => (kind === 'read' || ms > 44_500) && { outcome: 'ok' }
    assert.equal(changeOf({ steering, movesMs: () => Infinity, override }).recovery[0]?.curve.at(-1)?.high, 0)
  }
})

void test('slow requests count only in a region where most are slow', () => {
  const { affected, all } = obedient({
    override: ({ area, outcome, sentMs }, ms) =>
      (outcome !== 'ok' || (area === eu && Math.abs(ms - 38_000) < 500)) && { outcome: 'ok', doneMs: sentMs + 900 },
  })
  assert.equal(affected, 20)
  assertBounds(all, 31_250)
})

void test('detection ends with the last reachable DNS server', () => {
  const ignored = [steeringEvent(900, 'a', 'region-down', { region: 'b' }), steeringEvent(46_000, 'a', 'region-down')]
  assert.deepEqual(changeOf({ events: [...ignored, ...detected] }).detection, measured(1500, 2000))
  const { detection, recovery } = changeOf({ events: detected.slice(0, 1) })
  assert.match(JSON.stringify(detection), /unknown.* in c"/)
  assert.equal(recovery[1]?.prediction, null)
})

void test('there is no prediction if the region returns', () => {
  assert.equal(obedient({ events: [...detected, steeringEvent(9000, 'b', 'region-up')] }).prediction, null)
})

void test('writes of the reference stack follow the new primary', () => {
  const [all, reads, writes] = changeOf({
    hasPrimary: true,
    events: [...detected, ...['b', 'c'].map((site) => steeringEvent(9000, site, 'writes-moved', { to: 'b' }))],
    movesMs: (operation) => expiring(operation.kind === 'read' ? 2000 : 9000, 30_000)(operation),
  }).recovery
  assert.deepEqual([reads?.prediction?.uniform?.fromMs, writes?.prediction?.uniform?.fromMs], [2000, 9000])
  assert.deepEqual([reads?.prediction?.matches, writes?.prediction?.matches, all?.affected], [true, true, 20])
  assertBounds(all?.all, 38_250, 4000)
})

void test('a route has moved once there is a new one, and its return after the heal does not count', () => {
  const move = (ms: number, to: string | null, brokenConnections: number) =>
    steeringEvent(ms, na, 'route-moved', { to, brokenConnections })
  const scenario = { steering: 'anycast', movesMs: () => 600 } as const
  const change = changeOf({ ...scenario, events: [move(300, null, 3), move(600, 'b', 1), move(46_000, 'a', 9)] })
  assert.deepEqual([change.routeMoved, change.brokenConnections, change.detection], [measured(600, 600), 4, null])
  assert.deepEqual([change.recovery[0]?.affected, change.recovery[0]?.unaffected], [1, 1])
  const silent = changeOf({ ...scenario, events: [] })
  assert.deepEqual([silent.routeMoved?.status, silent.brokenConnections], ['unknown', null])
})

void test('failed requests include those after the heal, but not those before the fault', () => {
  const record = steeredRecord({ override: (_, ms) => (ms < -9000 || ms > 54_000) && { outcome: 'unknown' } })
  const failed = record.operations.filter(({ outcome, doneNs }) => outcome !== 'ok' && Number(doneNs) >= 1e10)
  assert.equal(changeIn(record).failedRequests, failed.length)
})

void test('missing operations and stalls make the results unknown', () => {
  const record = steeredRecord()
  const { failedRequests, recovery } = changeIn({
    ...record,
    operations: record.operations.filter(({ outcome }) => outcome === 'ok'),
  })
  assert.deepEqual([failedRequests, recovery[1]?.curve, recovery[1]?.prediction], [null, [], null])
  assert.match(JSON.stringify(recovery[0]?.all), /not collected/)
  const stalls = [{ part: 'wan', kind: 'stall', fromNs: ns(12_000), toNs: ns(20_000), ms: 8000 }] as const
  assert.equal(changeIn({ ...record, stalls }).recovery[0]?.all?.status, 'unknown')
})

void test('a drain ends with the last response from the region, unless a client stays', () => {
  const events = ['b', 'c'].map((site) => steeringEvent(10, site, 'traffic-changed', {}))
  const record = steeredRecord({ isDrain: true, events, movesMs: expiring(10, 30_000) })
  const { kind, lastRequest, failedRequests, recovery } = changeIn(record)
  assert.deepEqual([kind, failedRequests, recovery[1]?.prediction?.matches], ['drain', 0, true])
  const last = record.operations.findLast(({ region }) => region === a)!
  assertBounds(lastRequest, Number(last.doneNs) / 1e6 - 10_001, 51)
  const stayed = changeOf({ isDrain: true, events, movesMs: ({ group }) => (group === 3 ? Infinity : 0) })
  assert.equal(stayed.lastRequest?.status, 'not recovered')
})

void test('the restart of a crashed process does not extend a recovery that was complete before it', () => {
  const recovery = (scenario: Scenario) => {
    const record = steeredRecord({ steering: 'anycast', movesMs: () => 600, ...scenario })
    const faults = record.faults.map((fault) => ({ ...fault, momentary: true }))
    return changeIn({ ...record, faults }).recovery[0]?.all
  }
  assertBounds(recovery({ override: (_, ms) => ms > 46_000 && ms < 46_500 && { outcome: 'unknown' } }), 600)
  assertBounds(recovery({ healMs: 100, override: (_, ms) => ms > 0 && ms < 5000 && { outcome: 'unknown' } }), 5000)
})
