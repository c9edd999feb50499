// Tests stall detection on synthetic clock readings.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Stall } from '#schema/journal/journal.ts'
import { StallTracker } from './stalls.ts'

const ns = (ms: number): bigint => BigInt(Math.round(ms * 1e6))
/** Offset of the WAN's clock from the harness's. */
const aheadMs = 1_000_000

/** A clock anomaly at harness time `atMs`. */
interface Event {
  readonly atMs: number
  readonly stallMs?: number
  readonly suspendMs?: number
  readonly stepMs?: number
  /** The WAN's virtual machine is paused, including its clock. */
  readonly pauseWanMs?: number
  /** The WAN does not respond, but its clock advances. */
  readonly silentMs?: number
  /** The harness's machine is paused without any effect on its own clocks. */
  readonly unseenMs?: number
}

/** Simulates 20 s with a clock reading every 100 ms and a WAN probe every 500 ms. */
function simulate(events: readonly Event[], probeTakesMs = 2, bootResolutionMs = 10): readonly Stall[] {
  const stalls = new StallTracker(bootResolutionMs)
  let [mono, boot, wall, wan] = [5000, 70_000, 1.7e12, 5000 + aheadMs]
  let silentUntil = 0
  let probeDue = mono
  const pending = [...events]
  for (const end = mono + 20_000; mono < end;) {
    const event = pending[0] !== undefined && mono - 5000 >= pending[0].atMs ? pending.shift() : undefined
    const stall = 100 + (event?.stallMs ?? 0)
    mono += stall
    boot += stall + (event?.suspendMs ?? 0)
    wall += stall + (event?.suspendMs ?? 0) + (event?.stepMs ?? 0)
    wan += stall - (event?.pauseWanMs ?? 0) + (event?.unseenMs ?? 0)
    silentUntil = event?.silentMs === undefined ? silentUntil : mono + event.silentMs
    stalls.read({
      monotonicNs: ns(mono),
      bootMs: Math.floor(boot / bootResolutionMs) * bootResolutionMs,
      wallMs: Math.round(wall),
    })
    if (mono < probeDue) continue
    probeDue = mono + 500
    const isSilent = mono < silentUntil
    stalls.recordProbe({
      askedNs: ns(mono - probeTakesMs),
      answeredNs: ns(mono),
      wanNs: isSilent ? null : ns(wan - probeTakesMs / 2),
    })
  }
  return stalls.spans()
}

const fromMs = ({ fromNs }: Stall): number => Number(BigInt(fromNs)) / 1e6 - aheadMs - 5000
const toMs = ({ toNs }: Stall): number => Number(BigInt(toNs)) / 1e6 - aheadMs - 5000

void test('reports nothing without anomalies, even with slow responses or coarse uptime', () => {
  assert.deepEqual(simulate([]), [])
  assert.deepEqual(simulate([], 450), [])
  assert.deepEqual(simulate([], 2, 1000), [])
})

void test('reports an event loop stall once, with its interval', () => {
  const [found, ...more] = simulate([{ atMs: 3000, stallMs: 1500 }])
  assert.ok(found)
  assert.deepEqual([found.part, found.kind, found.ms, more.length], ['harness', 'stall', 1600, 0])
  assert.ok(Math.abs(fromMs(found) - 3000) < 5, `began at ${fromMs(found)}`)
  assert.ok(Math.abs(toMs(found) - 4600) < 5, `ended at ${toMs(found)}`)
})

void test('a gap of 450 ms is not a stall', () => {
  assert.deepEqual(simulate([{ atMs: 3000, stallMs: 350 }]), [])
})

void test('reports a machine suspension once, and not as a clock step', () => {
  for (const resolutionMs of [10, 1000]) {
    const found = simulate([{ atMs: 3000, suspendMs: 60_000 }], 2, resolutionMs)
    assert.deepEqual(
      found.map(({ part, kind }) => `${part} ${kind}`),
      ['machine suspend'],
    )
    assert.ok(Math.abs((found[0]?.ms ?? 0) - 60_000) <= resolutionMs, `${found[0]?.ms} ms`)
  }
})

void test('reports a wall clock step in either direction once, with its size', () => {
  for (const stepMs of [3_600_000, -3_600_000]) {
    const [found, ...more] = simulate([{ atMs: 3000, stepMs }])
    assert.ok(found)
    assert.deepEqual([found.part, found.kind, more.length], ['machine', 'clock-step', 0])
    assert.ok(Math.abs(found.ms - stepMs) <= 10, `${found.ms} ms`)
    assert.ok(toMs(found) - fromMs(found) < 200, 'the interval lies between two consecutive readings')
  }
})

void test('reports a paused WAN virtual machine as a WAN suspension', () => {
  const [found, ...more] = simulate([{ atMs: 3000, pauseWanMs: 4000 }])
  assert.ok(found)
  assert.deepEqual([found.part, found.kind, more.length], ['wan', 'suspend', 0])
  assert.ok(Math.abs(found.ms - 4000) < 10, `${found.ms} ms`)
})

void test('reports an unresponsive WAN once, whether or not it recovers', () => {
  const [found, ...more] = simulate([{ atMs: 3000, silentMs: 3000 }])
  assert.ok(found)
  assert.deepEqual([found.part, found.kind, more.length], ['wan', 'stall', 0])
  assert.ok(Math.abs(found.ms - 3000) <= 600, `${found.ms} ms`)
  const [open, ...others] = simulate([{ atMs: 15_000, silentMs: 60_000 }])
  assert.ok(open)
  assert.deepEqual([open.part, open.kind, others.length], ['wan', 'stall', 0])
  assert.ok(Math.abs(open.ms - 4500) <= 600, `${open.ms} ms`)
})

void test('detects a harness pause from the WAN clock alone', () => {
  const [found, ...more] = simulate([{ atMs: 3000, unseenMs: 4000 }])
  assert.ok(found)
  assert.deepEqual([found.part, found.kind, more.length], ['harness', 'suspend', 0])
})

void test('reports a machine suspension once if a remote WAN kept running', () => {
  const found = simulate([{ atMs: 3000, suspendMs: 4000, unseenMs: 4000 }])
  assert.deepEqual(
    found.map(({ part, kind }) => `${part} ${kind}`),
    ['machine suspend'],
  )
})

void test('a response delayed by a harness stall is not reported as a WAN stall', () => {
  const stalls = new StallTracker()
  const read = (ms: number): void => stalls.read({ monotonicNs: ns(ms), bootMs: ms, wallMs: ms })
  const probe = (askedMs: number, answeredMs: number): void =>
    stalls.recordProbe({ askedNs: ns(askedMs), answeredNs: ns(answeredMs), wanNs: ns(askedMs + 1) })
  read(0)
  probe(0, 2)
  read(100)
  // The response is handled before the next timer tick.
  probe(110, 3100)
  read(3101)
  probe(3600, 3602)
  assert.deepEqual(
    stalls.spans().map(({ part, kind, ms }) => ({ part, kind, ms })),
    [{ part: 'harness', kind: 'stall', ms: 3001 }],
  )
})

void test('reports a VM pause during a probe only as a suspension', () => {
  const stalls = new StallTracker()
  const probe = (askedMs: number, answeredMs: number, wanMs: number): void =>
    stalls.recordProbe({ askedNs: ns(askedMs), answeredNs: ns(answeredMs), wanNs: ns(wanMs) })
  probe(0, 2, 1)
  probe(500, 10_500, 501)
  probe(11_000, 11_002, 1001)
  assert.deepEqual(
    stalls.spans().map(({ part, kind }) => `${part} ${kind}`),
    ['wan suspend'],
  )
})

void test('reports several anomalies in chronological order', () => {
  const found = simulate([
    { atMs: 2000, stallMs: 900 },
    { atMs: 6000, stepMs: -5000 },
    { atMs: 9000, suspendMs: 7000 },
  ])
  assert.deepEqual(
    found.map(({ kind }) => kind),
    ['stall', 'clock-step', 'suspend'],
  )
})

void test("reports nothing if the WAN's clock was never read", () => {
  const stalls = new StallTracker()
  stalls.read({ monotonicNs: 0n, bootMs: 0, wallMs: 0 })
  stalls.read({ monotonicNs: ns(9000), bootMs: 9000, wallMs: 9000 })
  assert.deepEqual(stalls.spans(), [])
})
