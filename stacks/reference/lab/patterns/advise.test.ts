// Recommendations use the worst result of all stored drills, and never rely on an unknown result.
import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { allDrills } from '#harness/report/find-drills.ts'
import { comparisonOf, patternMeasurement, runOf, testPriceSheet } from '#test/fixtures/comparisons.ts'
import { formatAdvice, advise, type Requirements } from './advise.ts'
import { allComparisons, type PatternRun, writeComparison } from './comparison.ts'

const demands: Requirements = { rtoMs: 10_000, rpoMs: 1000, budget: null }
const stored = comparisonOf(
  patternMeasurement('cold-standby', 12, runOf(40_000, { lost: 9, rpoMs: 3000 })),
  patternMeasurement('pilot-light', 30, runOf(8000)),
  patternMeasurement('warm-standby', 20, runOf(3000), runOf(10_000, { verdict: 'fail' })),
)

void test('recommends the cheapest qualifying pattern, with a reason for rejecting each other one', () => {
  const lines = formatAdvice(advise([stored], demands, testPriceSheet)).split('\n')
  assert.match(lines[0] ?? '', /^warm-standby is the cheapest pattern/)
  assert.deepEqual(lines.slice(1, 8), [
    'Cost relative to warm-standby: cold-standby 0.60x, pilot-light 1.50x.',
    '2 drills, worst RTO 10.00 s, worst RPO 0 ms, 20.00 EUR per month.',
    'But 1 of them did not pass; see why: ./firedrill history region-loss-warm-standby',
    '',
    'not cold-standby: RTO missed (worst 40.00 s) in 1 of 1 drill; RPO missed (worst 3.00 s) in 1 of 1 drill',
    'not pilot-light: met both in 1 drill, but costs more (1.50x, 30.00 EUR per month)',
    'not active-passive: no drill is stored',
  ])
})

void test('one drill of an earlier comparison that missed, or is unknown, rules a pattern out', () => {
  const spoilers: readonly PatternRun[] = [
    runOf(10_001),
    runOf(9990, { resolutionMs: 20 }),
    runOf(null),
    runOf(null, { stillOutMs: 5000 }),
    runOf(1, { lost: 1, rpoMs: 1001 }),
    runOf(1, { lost: null, rpoMs: null }),
  ]
  for (const run of spoilers)
    assert.equal(
      advise([comparisonOf(patternMeasurement('warm-standby', 20, run)), stored], demands, testPriceSheet).advised,
      'pilot-light',
    )
})

void test('an RPO of 0 allows no lost write, even if the loss window is 0 ms', () => {
  const lossy = comparisonOf(patternMeasurement('cold-standby', 12, runOf(1, { lost: 1, rpoMs: 0 })))
  assert.equal(advise([lossy], { ...demands, rpoMs: 0 }, testPriceSheet).advised, null)
})

void test('the budget applies to the latest known cost, and a pattern of unknown cost is not recommended', () => {
  assert.equal(advise([stored], { ...demands, budget: 20 }, testPriceSheet).advised, 'warm-standby')
  assert.match(formatAdvice(advise([stored], { ...demands, budget: 19 }, testPriceSheet)), /^No pattern met/)
  assert.equal(
    advise([stored, comparisonOf(patternMeasurement('warm-standby', 31))], demands, testPriceSheet).advised,
    'pilot-light',
  )
  const unpriced = comparisonOf({ ...patternMeasurement('warm-standby', 20, runOf(1)), use: { unknown: 'no answer' } })
  assert.equal(advise([unpriced], demands, testPriceSheet).advised, null)
  assert.equal(advise([stored, unpriced], demands, testPriceSheet).advised, 'warm-standby')
})

void test('another outage must meet the RTO too', () => {
  const demands = { rtoMs: 5000, rpoMs: 0, budget: null }
  const advised = (otherOutageMs: number | null, otherOutageResolutionMs = 0) =>
    advise(
      [comparisonOf(patternMeasurement('active-active', 20, runOf(1, { otherOutageMs, otherOutageResolutionMs })))],
      demands,
      testPriceSheet,
    ).advised
  assert.deepEqual([advised(5000), advised(5001), advised(null)], ['active-active', null, null])
  assert.equal(advised(5000, 1), null, 'the measurement error counts toward the outage')
})

void test('a comparison round-trips, is not listed as a drill, and is rejected if damaged', async (context) => {
  const drills = await mkdtemp(join(tmpdir(), 'comparisons-'))
  context.after(() => rm(drills, { recursive: true }))
  assert.deepEqual(await allComparisons(drills), [])
  assert.equal(await writeComparison(drills, stored), join(drills, 'patterns', '2026-01-02T03-04-05Z'))
  assert.deepEqual(await allComparisons(drills), [stored])
  const damaged = await writeComparison(drills, { ...stored, startedAt: '2026-02-02T00:00:00.000Z' })
  await writeFile(join(damaged, 'patterns.json'), '{}')
  assert.equal((await allDrills(drills, (line) => assert.fail(line))).size, 0)
  await assert.rejects(
    allComparisons(drills),
    /patterns\.json is not a valid pattern comparison: schemaVersion: .*Remove its folder/,
  )
})

void test('a comparison with a missing field is rejected instead of being given a default', async (context) => {
  const drills = await mkdtemp(join(tmpdir(), 'comparisons-'))
  context.after(() => rm(drills, { recursive: true }))
  const file = join(await writeComparison(drills, stored), 'patterns.json')
  for (const key of ['otherOutageMs', 'otherOutageResolutionMs', 'cpuWaitRatio', 'rate']) {
    await writeFile(file, JSON.stringify(stored).replaceAll(`"${key}"`, '"older"'))
    await assert.rejects(allComparisons(drills), new RegExp(`${key}: .*Remove its folder`))
  }
})

void test('a qualifying pattern whose cost is within noise is presented as an equal choice', () => {
  const close = comparisonOf(patternMeasurement('active-passive', 21, runOf(2000)))
  const screen = formatAdvice(advise([stored, close], demands, testPriceSheet))
  assert.match(
    screen,
    /^Cost relative to warm-standby: .* active-passive 1\.05x \(within noise\), pilot-light 1\.50x\.$/m,
  )
  assert.match(screen, /^not active-passive: met both in 1 drill, and the cost difference is within noise, so either/m)
})

void test('without a recommendation, ratios are relative to the cheapest pattern', () => {
  const lines = formatAdvice(advise([stored], { ...demands, rtoMs: 1 }, testPriceSheet)).split('\n')
  assert.equal(lines[1], 'Cost relative to cold-standby: warm-standby 1.67x, pilot-light 2.50x.')
})

const withMultiWriter = (cost: number) => [stored, comparisonOf(patternMeasurement('multi-writer', cost, runOf(900)))]

void test('multi-writer comes with its caveats, both as the recommendation and as an equal choice', () => {
  const [head = ''] = formatAdvice(advise(withMultiWriter(15), demands, testPriceSheet)).split('\n\n')
  assert.match(head, /^multi-writer is the cheapest.*writes conflict.*never returns/s)
  assert.match(formatAdvice(advise(withMultiWriter(21), demands, testPriceSheet)), /either will do.*writes conflict/s)
  assert.doesNotMatch(formatAdvice(advise([stored], demands, testPriceSheet)), /conflict/)
})

void test('multi-writer is not recommended for an RPO of 0, even if it is the cheapest and lost nothing', () => {
  const advice = advise(withMultiWriter(15), { ...demands, rpoMs: 0 }, testPriceSheet)
  assert.equal(advice.advised, 'warm-standby')
  assert.match(formatAdvice(advice), /^not multi-writer: an RPO of 0 depends on the lost region returning$/m)
})
