import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { ClockFilter } from './host-estimates.ts'

/** The host takes 3 ms to respond, and its wall clock is 7 s ahead of the hub's, which equals the hub's monotonic clock. */
function exchange(filter: ClockFilter, originMs: number, outMs: number, backMs: number, offsetMs: number): void {
  const receivedMs = originMs + outMs + offsetMs
  const response = { originMs, receivedMs, sentMs: receivedMs + 3, wallMs: originMs + outMs + 7000 }
  filter.add({ ...response, cpuTimes: { all: 0, idle: 0 } }, originMs + outMs + 3 + backMs)
}

void test('the true offset is within the bound, with asymmetric delays and a drifting clock', () => {
  const delayMs = fc.integer({ min: 0, max: 100 })
  const paths = fc.array(fc.tuple(delayMs, delayMs), { minLength: 1, maxLength: 60 })
  fc.assert(
    fc.property(paths, fc.integer(), fc.integer({ min: -90, max: 90 }), (delays, initialMs, ppm) => {
      const offsetAt = (ms: number): number => initialMs + ms * ppm * 1e-6
      const filter = new ClockFilter()
      for (const [index, [out, back]] of delays.entries())
        exchange(filter, index * 250, out, back, offsetAt(index * 250))
      const { offsetNs, errorMs } = filter.estimate(20_000, 20_000)
      assert.ok(Math.abs(Number(offsetNs) / 1e6 - offsetAt(20_000)) <= errorMs)
    }),
  )
})

void test('queueing and processing time do not count as delay, but a lasting change does', () => {
  const filter = new ClockFilter()
  exchange(filter, 0, 5, 5, 1e6)
  exchange(filter, 250, 60, 5, 1e6)
  assert.partialDeepStrictEqual(filter.estimate(400, 400), {
    roundTripMs: 10,
    offsetNs: '1000000000000',
    wallOffsetMs: 7000,
    silentMs: 82,
  })
  exchange(filter, 10_100, 9, 9, 1e6)
  assert.equal(filter.estimate(10_200, 0).roundTripMs, 18)
})

void test('the first reply after a reboot replaces more accurate earlier samples', () => {
  const filter = new ClockFilter()
  exchange(filter, 0, 1, 1, 1e6)
  exchange(filter, 5000, 9, 9, -4000)
  assert.equal(filter.estimate(5100, 0).offsetNs, '-4000000000')
})

void test('six unanswered requests are an outage, even if answered later, but a stall of the hub is not', () => {
  const filter = new ClockFilter()
  const outageAfter = (fromMs: number, requests: number) => {
    for (let index = 0; index < requests; index += 1) filter.request(fromMs + index * 250)
    exchange(filter, fromMs, (requests - 1) * 250, 1, 0)
    return filter.estimate(fromMs + requests * 250, 0).outage
  }
  assert.equal(outageAfter(0, 20), undefined, 'the uplink is starting')
  assert.equal(outageAfter(60_000, 6), undefined)
  assert.deepEqual(outageAfter(61_500, 7), { fromMs: 61_254, toMs: 63_000 })
  assert.deepEqual(outageAfter(63_250, 1), { fromMs: 61_254, toMs: 63_000 })
})
