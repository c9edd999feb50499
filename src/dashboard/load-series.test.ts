import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LoadSeries, maxPoints } from './load-series.ts'

test('each complete second has its rates and latencies, also if a client reports late', () => {
  const series = new LoadSeries()
  for (const latencyMs of [10, 10, 200]) series.add(5000, latencyMs)
  series.add(6500, null)
  series.extendTo(8100)
  const expected = { ok: [3, 0, 0], failed: [0, 1, 0], p50Ms: [9.9, null, null], p99Ms: [200, null, null] }
  assert.deepEqual(series.view(), { loadStartMs: 5000, startMs: 5000, stepMs: 1000, ...expected })
  series.add(7900, null)
  assert.deepEqual(series.view().failed, [0, 1, 1])
})

test('two hours fit into the same number of points, and keep their rate and their single failure', () => {
  const series = new LoadSeries()
  for (let atMs = 0; atMs < 7_204_000; atMs += 100) series.add(atMs, atMs === 64_000 ? null : 5)
  const { startMs, stepMs, ok, failed } = series.view()
  assert.ok(ok.length <= maxPoints && ok.length * stepMs > 7_200_000)
  assert.deepEqual(new Set(ok.map(Math.round)), new Set([10]))
  assert.equal(startMs + stepMs * failed.findIndex((rate) => rate > 0), 64_000)
})

test('the start of the load stays in place when the points grow', () => {
  const series = new LoadSeries()
  series.add(1100, 5)
  series.extendTo(3_600_000)
  assert.partialDeepStrictEqual(series.view(), { loadStartMs: 1100, startMs: 8000 })
})
