import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Journal } from '#schema/journal/journal.ts'
import type { Span } from '#schema/nanoseconds.ts'
import { createRandom } from '#util/random.ts'
import { measure } from '#test/fixtures/measure.ts'
import { failover, faultMs, modelledDrill, type Service } from '#test/fixtures/modelled-drill.ts'
import { statusOf } from '#test/fixtures/results.ts'
import { plainRecord, us } from '#test/fixtures/plain-histories.ts'

type Options = Parameters<typeof modelledDrill>[1]

const span = (fromSeconds: number, toSeconds: number): Span => ({ fromMs: 1000 * fromSeconds, toMs: 1000 * toSeconds })
const covers = (spans: readonly Span[], atMs: number): boolean =>
  spans.some(({ fromMs, toMs }) => atMs >= fromMs && atMs < toMs)

/** A failover of 2 s. The spans count from the heal, and are outages of the returning area and of the others. */
function drill(returning: readonly Span[], options: Options = {}, others: readonly Span[] = []): Journal {
  const survivors = failover(({ atMs, healMs }) => (covers(others, atMs - healMs) ? { result: 'error' } : {}), 2000)
  const service: Service = (request) => {
    const { atMs, healMs, isLocal } = request
    if (!isLocal) return survivors(request)
    return atMs >= faultMs && (atMs < healMs || covers(returning, atMs - healMs)) ? { result: 'error' } : {}
  }
  return modelledDrill(service, { rate: 20, ...options, objectives: { rto: '5s', ...options.objectives } })
}

const limit = (time: string) => ({ objectives: { 'region-return': time } })
const returnSeconds = ({ incidents }: Journal): number =>
  Math.round(Object.values(incidents[0]!.areas)[0]!.isolated!.afterHealMs! / 1000)

void test('early successes do not change the time or the verdict of a return', () => {
  for (const outages of [[span(0, 17)], [span(0, 2), span(6, 17)], [span(9, 17)]]) {
    const journal = drill(outages)
    assert.deepEqual([journal.verdict, returnSeconds(journal), journal.incidents.length], ['pass', 17, 1])
    const strict = drill(outages, limit('15s'))
    assert.deepEqual([strict.verdict, statusOf(strict, 'region-return')], ['fail', 'fail'])
  }
})

void test('the default limit is 60 s, or the rto if that is longer', () => {
  assert.equal(drill([span(0, 55)]).verdict, 'pass')
  assert.equal(drill([span(0, 65)]).verdict, 'fail')
  assert.equal(drill([span(0, 65)], { objectives: { rto: '90s' } }).verdict, 'pass')
})

void test('an outage of the other areas after the heal counts towards the rto, however long the return takes', () => {
  for (const seconds of [2, 30]) {
    const { verdict, rto } = drill([span(0, seconds)], {}, [span(4, 12)])
    assert.deepEqual([verdict, rto.incident], ['fail', 'heal-of-outage'])
  }
})

void test('a load that ends before the area is back does not pass', () => {
  assert.equal(drill([span(0, 20)], { afterHealMs: 2000 }).verdict, 'unknown')
  assert.equal(drill([span(0, 20)], { afterHealMs: 15_000 }).verdict, 'fail')
  assert.equal(drill([span(0, 2), span(8, 20)], { afterHealMs: 15_000 }).verdict, 'fail')
})

void test('a single error is no relapse', () => {
  let isFirst = true
  const once: Service = ({ atMs, healMs, isLocal }) => {
    if (!isLocal || atMs < healMs + 20_000 || !isFirst) return {}
    isFirst = false
    return { result: 'error' }
  }
  const journal = modelledDrill(failover(once), { rate: 5, afterHealMs: 40_000, ...limit('10s') })
  assert.equal(statusOf(journal, 'region-return'), 'pass')
})

void test('the return counts from the expiry of a fault, even if that was observed later', () => {
  assert.equal(returnSeconds(drill([span(0, 10)], { forMs: 23_000, fault: { for: '20s' } })), 13)
})

void test('an area that is not back by the next fault counts in its incident', () => {
  const plan = [
    [0, { hold: '10s' }],
    [10_000, { fault: { id: 'cut', kind: 'partition', target: `region ${us}` } }],
    [40_000, { heal: 'cut' }],
    [50_000, { exec: { command: 'true', in: 'db1', within: '5s' } }],
  ] as const
  for (const fromMs of [10_000, 50_000]) {
    const record = plainRecord((ms, isLocal) => (isLocal && ms >= fromMs && ms < 58_000 ? 'timeout' : 'db2'), plan)
    const { id, restoredMs } = measure(record).incidents.at(-1)!
    assert.deepEqual([id, Math.round(restoredMs! / 1000)], ['exec', 8])
  }
})

void test('a longer outage of the returning area never gets a better verdict', () => {
  const ranks = { pass: 0, unknown: 1, fail: 2 }
  const verdicts = new Set<string>()
  for (let seed = 1; seed <= 15; seed += 1) {
    const random = createRandom(seed, 0)
    const pick = <Value>(values: readonly Value[]): Value => values[Math.floor(random() * values.length)]!
    // A fixed length, because a drill that ends with its sample observes a quick return for a shorter time.
    const afterHealMs = pick([2000, 12_000, 45_000, 80_000, 110_000])
    const options = { seed, afterHealMs, ...pick([{}, limit('10s'), limit('40s')]) }
    const others = pick([[], [], [span(6, 8)], [span(42, 44)]])
    const outages: Span[] = []
    let previous = 0
    for (let step = 0; step < 6; step += 1) {
      const { verdict } = drill(outages, options, others)
      assert.ok(ranks[verdict] >= previous, JSON.stringify({ verdict, outages, options, others }))
      previous = ranks[verdict]
      verdicts.add(verdict)
      const fromSeconds = pick([0, 15, 60]) * random()
      outages.push(span(step < 4 ? fromSeconds : 0, fromSeconds + pick([1, 8, 25, step < 4 ? 3 : Infinity])))
    }
  }
  assert.equal(verdicts.size, 3)
})
