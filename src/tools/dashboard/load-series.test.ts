import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Operation } from '#schema/operation.ts'
import { na } from '#test/fixtures/layouts.ts'
import { LoadSeries, chartWindowSeconds } from './load-series.ts'

function operation(second: number, latencyMs: number, outcome: Operation['outcome'] = 'ok'): Operation {
  const doneNs = BigInt(second) * 1_000_000_000n + 500_000_000n
  return {
    area: na,
    seq: 0,
    kind: 'write',
    key: 'k',
    intendedNs: (doneNs - BigInt(latencyMs) * 1_000_000n).toString(),
    startedNs: null,
    sentNs: null,
    doneNs: doneNs.toString(),
    outcome,
    status: null,
    id: null,
    node: null,
    epoch: null,
    reason: null,
    shed: false,
  }
}

const secondNs = 1_000_000_000n

void test('operations are bucketed by completion time, and seconds before the first poll are unknown', () => {
  const series = new LoadSeries()
  series.watchFrom(100n * secondNs)
  series.add([operation(101, 40), operation(101, 90), operation(102, 50, 'failed'), operation(103, 60)])
  const view = series.view(105n * secondNs)
  assert.equal(view.endSecond, 103)
  assert.equal(view.ok.length, chartWindowSeconds)
  assert.deepEqual(view.ok.slice(-5), [null, 0, 2, 0, 1])
  assert.deepEqual(view.bad.slice(-5), [null, 0, 0, 1, 0])
  assert.deepEqual(view.p99Ms.slice(-3), [90, null, 60])
  assert.equal(view.successShare, 3 / 4)
  assert.equal(view.perSecond, 1)
})

void test('the last acknowledgement is the latest successful write, regardless of fetch order', () => {
  const series = new LoadSeries()
  series.watchFrom(0n)
  series.add([operation(12, 5), operation(11, 5), operation(20, 5, 'unknown')])
  assert.equal(series.view(30n * secondNs).ackedNs, 12_500_000_000n)
})

void test('old buckets are dropped, and a pause in polling leaves a gap instead of zeros', () => {
  const series = new LoadSeries()
  series.watchFrom(0n)
  series.add([operation(1, 5)])
  const later = series.view(BigInt(chartWindowSeconds + 10) * secondNs)
  assert.ok(later.ok.every((each) => each === 0))
  series.forget()
  assert.ok(series.view(200n * secondNs).ok.every((each) => each === null))
})

void test('earlier successes and reads give no success rate while no write is acknowledged', () => {
  const series = new LoadSeries()
  series.watchFrom(0n)
  series.add([operation(9, 5), operation(10, 5), { ...operation(12, 5), kind: 'read' }])
  assert.equal(series.view(13n * secondNs).successShare, null)
  series.add([operation(13, 3000, 'unknown')])
  assert.equal(series.view(14n * secondNs).successShare, 0)
  series.add([operation(14, 5)])
  assert.equal(series.view(15n * secondNs).successShare, 3 / 4)
})
