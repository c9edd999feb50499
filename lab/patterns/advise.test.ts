// Advice goes by the worst of all stored drills, and by no figure that is unknown.
import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { allDrills } from '#report/find-drills.ts'
import { comparisonOf, measuredOf, runOf, sheet } from '#test/fixtures/comparisons.ts'
import { adviceScreen, advise, type Demands } from './advise.ts'
import { allComparisons, type PatternRun, writeComparison } from './comparison.ts'

const demands: Demands = { rtoMs: 10_000, rpoMs: 1000, budget: null }
const stored = comparisonOf(
  measuredOf('cold-standby', 12, runOf(40_000, { lost: 9, rpoMs: 3000 })),
  measuredOf('pilot-light', 30, runOf(8000)),
  measuredOf('warm-standby', 20, runOf(3000), runOf(10_000, { verdict: 'fail' })),
)

void test('the cheapest by measure is named, and for each other pattern why not', () => {
  const lines = adviceScreen(advise([stored], demands, sheet)).split('\n')
  assert.match(lines[0] ?? '', /^warm-standby is the cheapest pattern/)
  assert.deepEqual(lines.slice(1, 7), [
    '2 drills, worst RTO 10.00 s, worst RPO 0 ms, 20.00 EUR per month.',
    'But 1 of them did not pass; see why: ./firedrill history region-loss-warm-standby',
    '',
    'not cold-standby: RTO missed (worst 40.00 s) in 1 of 1 drill; RPO missed (worst 3.00 s) in 1 of 1 drill',
    'not pilot-light: met both in 1 drill, but is not cheaper: 30.00 EUR per month',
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
      advise([comparisonOf(measuredOf('warm-standby', 20, run)), stored], demands, sheet).advised,
      'pilot-light',
    )
})

void test('an RPO of 0 allows no lost write, though one spans no time', () => {
  const lossy = comparisonOf(measuredOf('cold-standby', 12, runOf(1, { lost: 1, rpoMs: 0 })))
  assert.equal(advise([lossy], { ...demands, rpoMs: 0 }, sheet).advised, null)
})

void test('the budget is held against the latest known cost; an unknown one is not advised', () => {
  assert.equal(advise([stored], { ...demands, budget: 20 }, sheet).advised, 'warm-standby')
  assert.match(adviceScreen(advise([stored], { ...demands, budget: 19 }, sheet)), /^No pattern met/)
  assert.equal(advise([stored, comparisonOf(measuredOf('warm-standby', 31))], demands, sheet).advised, 'pilot-light')
  const unpriced = comparisonOf({ ...measuredOf('warm-standby', 20, runOf(1)), use: { unknown: 'no answer' } })
  assert.equal(advise([unpriced], demands, sheet).advised, null)
  assert.equal(advise([stored, unpriced], demands, sheet).advised, 'warm-standby')
})

void test('another outage must meet the RTO too', () => {
  const demands = { rtoMs: 5000, rpoMs: 0, budget: null }
  const advised = (otherOutageMs: number | null, otherOutageResolutionMs = 0) =>
    advise(
      [comparisonOf(measuredOf('active-active', 20, runOf(1, { otherOutageMs, otherOutageResolutionMs })))],
      demands,
      sheet,
    ).advised
  assert.deepEqual([advised(5000), advised(5001), advised(null)], ['active-active', null, null])
  assert.equal(advised(5000, 1), null, 'it may have been longer by its resolution')
})

void test('a comparison is read as it was written, and is no drill; a damaged one is refused', async (context) => {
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
    /patterns\.json: expected a comparison .* schemaVersion: .*remove its folder/,
  )
})

void test('a comparison that lacks a figure is refused: no outage is not the same as none told', async (context) => {
  const drills = await mkdtemp(join(tmpdir(), 'comparisons-'))
  context.after(() => rm(drills, { recursive: true }))
  const file = join(await writeComparison(drills, stored), 'patterns.json')
  for (const key of ['otherOutageMs', 'otherOutageResolutionMs', 'cpuWaitRatio', 'rate']) {
    await writeFile(file, JSON.stringify(stored).replaceAll(`"${key}"`, '"older"'))
    await assert.rejects(allComparisons(drills), new RegExp(`${key}: .*remove its folder`))
  }
})
