import assert from 'node:assert/strict'
import { test } from 'node:test'
import { abortConditions } from '#schema/runbook/runbook-conditions.ts'
import type { ClientOperation } from '#judge/measure/history/operations.ts'
import { ns, toOperation, write } from '#test/fixtures/histories.ts'
import { na } from '#test/fixtures/layouts.ts'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { findAbortTrigger } from './abort-conditions.ts'
import { AbortMonitor } from './abort-monitor.ts'

/** One write every 100 ms for 30 s. `outcome` overrides each write's fields. */
function history(outcome: (atMs: number) => Partial<ClientOperation>): readonly ClientOperation[] {
  return Array.from({ length: 300 }, (_, index) => {
    const atMs = index * 100
    return write(atMs, atMs + 50, 1, outcome(atMs))
  })
}

const fine = history(() => ({}))
const failing = (fromMs: number): readonly ClientOperation[] =>
  history((atMs) => (atMs < fromMs ? {} : { outcome: 'failed' }))

function reached(settings: Record<string, string>, operations: readonly ClientOperation[], nowMs = 30_000): string {
  const all = operations.map(toOperation)
  const ended = all.filter(({ doneNs }) => BigInt(doneNs) <= BigInt(ns(nowMs)))
  const trigger = findAbortTrigger(abortConditions.parse(settings), {
    endedSince: (ns) => ended.filter(({ doneNs }) => BigInt(doneNs) >= ns),
    areas: [na],
    countedAreas: () => [na],

    isComplete: true,
    fromNs: 0n,
    nowNs: BigInt(ns(nowMs)),
    endsWithinMs: 1000,
    hangingIn: (_, fromNs, untilNs) =>
      all.filter((operation) => {
        const [intendedNs, doneNs] = [BigInt(operation.intendedNs), BigInt(operation.doneNs)]
        return intendedNs >= fromNs && intendedNs < untilNs && doneNs > BigInt(ns(nowMs))
      }).length,
  })
  return trigger === null ? '' : `${trigger.condition}: ${trigger.reason}`
}

void test('success-rate is evaluated only once a full window has elapsed', () => {
  const settings = { 'success-rate': '< 50% for 20s' }
  assert.equal(reached(settings, fine), '')
  assert.equal(reached(settings, failing(20_000)), '')
  assert.equal(
    reached(settings, failing(17_000)),
    'success-rate: na: 80 of 200 operations succeeded in 20.00 s (limit < 50% for 20s)',
  )
  assert.equal(reached(settings, failing(0), 20_900), '')
  assert.notEqual(reached(settings, failing(0), 21_000), '')
})

void test('p99 uses successful operations, and is exceeded if there are none', () => {
  const settings = { p99: '> 500ms for 10s' }
  assert.equal(reached(settings, fine), '')
  const slow = history((atMs) => (atMs % 1000 === 0 ? { doneMs: atMs + 600 } : {}))
  assert.equal(reached(settings, slow), 'p99: na: p99 600 ms in 10.00 s (limit > 500ms for 10s)')
  assert.match(reached(settings, failing(15_000)), /p99 undefined \(no operation succeeded\)/)
})

void test('hanging operations count as failed and as slower than any limit', () => {
  const hanging = (isHanging: (atMs: number) => boolean) =>
    history((atMs) => (atMs >= 5000 && isHanging(atMs) ? { doneMs: atMs + 60_000, outcome: 'unknown' } : {}))
  const all = hanging(() => true)
  const half = hanging((atMs) => atMs % 200 === 0)
  const rate = { 'success-rate': '< 60% for 20s' }
  assert.match(reached(rate, all), /^success-rate: na: 0 of 200 operations succeeded in 20\.00 s, 200 still pending/)
  assert.match(reached(rate, half), /^success-rate: na: 100 of 200 operations succeeded/)
  assert.equal(reached(rate, half, 15_000), '')
  assert.match(reached({ p99: '> 2s for 10s' }, half), /^p99: na: p99 above 2\.00 s in 10\.00 s, 50 still pending/)
  assert.match(reached({ p99: '> 2s for 10s' }, all), /^p99: na: p99 undefined \(no operation succeeded\)/)
})

void test('no-acks-for counts from the last ack, or from the start of the load', () => {
  assert.equal(reached({ 'no-acks-for': '10s' }, failing(20_100)), '')
  assert.equal(
    reached({ 'no-acks-for': '10s' }, failing(19_000)),
    'no-acks-for: no write was acked for 11.05 s (limit 10.00 s)',
  )
  assert.match(reached({ 'no-acks-for': '30s' }, []), /no write was acked for 30\.00 s/)
})

const view = {
  endedSince: () => [],
  areas: [na],
  countedAreas: () => [na],
  isComplete: true,
  fromNs: 0n,
  nowNs: BigInt(ns(5000)),
  endsWithinMs: 1000,
  hangingIn: () => 0,
}

void test('a met condition aborts with its reason and fails the check; an unmet one passes', async () => {
  const reasons: string[] = []
  const abortMonitor = new AbortMonitor({
    conditions: abortConditions.parse({ 'no-acks-for': '5s' }),
    view: () => Promise.resolve(view),
    hasResponsiveClient: () => true,
    reached: ({ reason }) => Promise.resolve(reasons.push(reason)),
  })
  abortMonitor.start()
  await new Promise((resolve) => abortMonitor.signal.addEventListener('abort', resolve))
  await abortMonitor.stop()
  assert.match(String(abortMonitor.signal.reason), /abort condition: no-acks-for: no write was acked for 5\.00 s/)
  assert.deepEqual(reasons, ['no write was acked for 5.00 s (limit 5.00 s)'])
  assert.deepEqual(abortMonitor.evidence?.trigger, {
    reason: 'no-acks-for: no write was acked for 5.00 s (limit 5.00 s)',
    isSystemAtFault: true,
  })
  const calm = new AbortMonitor({
    conditions: abortConditions.parse({ 'no-acks-for': '6s' }),
    view: () => Promise.resolve(view),
    hasResponsiveClient: () => true,
    reached: () => Promise.resolve(),
  })
  calm.start()
  await calm.stop()
  assert.ok(!calm.signal.aborted)
  assert.partialDeepStrictEqual(calm.evidence, { trigger: null, probeErrors: [] })
})

void test('the check is unknown after a gap in polling or in client data', async (context) => {
  const conditions = abortConditions.parse({ 'no-acks-for': '5s' })
  assert.equal(findAbortTrigger(conditions, { ...view, isComplete: false }), null)
  const now = performance.now.bind(performance)
  for (const isComplete of [true, false]) {
    let skippedMs = 0
    context.mock.method(performance, 'now', () => now() + skippedMs)
    const polled = Promise.withResolvers<void>()
    const abortMonitor = new AbortMonitor({
      conditions: abortConditions.parse({ 'no-acks-for': '6s' }),
      view: () => {
        if (skippedMs > 0) polled.resolve()
        // Simulate a process that was paused between two polls.
        skippedMs = 20_000
        return Promise.resolve({ ...view, isComplete })
      },
      hasResponsiveClient: () => true,
      reached: () => Promise.resolve(),
    })
    abortMonitor.start()
    await polled.promise
    await abortMonitor.stop()
    assert.equal(Math.floor(abortMonitor.evidence!.unmonitoredMs / 1000), 20)
    context.mock.restoreAll()
  }
})

void test('aborts when all clients stay silent, even without conditions; a response resets the count', async (context) => {
  mockTimers(context.mock, { apis: ['setTimeout', 'setInterval'] })
  let polls = 0
  const abortMonitor = new AbortMonitor({
    conditions: undefined,
    view: () => Promise.reject(new Error('not asked for')),
    hasResponsiveClient: () => {
      polls += 1
      return polls === 15
    },
    reached: () => Promise.resolve(),
  })
  abortMonitor.start()
  while (!abortMonitor.signal.aborted) {
    context.mock.timers.tick(500)
    await new Promise((resolve) => setImmediate(resolve))
  }
  assert.equal(polls, 35)
  assert.match(String(abortMonitor.signal.reason), /all clients stopped responding, so nothing can be measured/)
  assert.equal(abortMonitor.evidence, undefined)
  await abortMonitor.stop()
})
