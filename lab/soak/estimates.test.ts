// The intervals: against published tables, and against simulated failures whose MTBF and MTTR are known.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Chance } from '#runtime/chance.ts'
import { availabilityOf, type Estimate, mtbfOf, mttrOf, nineMoreOf } from './estimates.ts'
import { gammaQuantile, gammaRatioQuantile } from './quantiles.ts'

function assertNear(seen: number | null | undefined, expected: number, within = 0.0005): void {
  assert.ok(Math.abs((seen ?? Number.NaN) - expected) <= within, `expected ${expected}, saw ${seen}`)
}

void test('chi-square quantiles are those of the table (NIST/SEMATECH e-Handbook, 1.3.6.7.4)', () => {
  const table = [
    [2, 0.051, 7.378],
    [4, 0.484, 11.143],
    [10, 3.247, 20.483],
    [30, 16.791, 46.979],
    [100, 74.222, 129.561],
  ] as const
  for (const [freedom, low, high] of table) {
    assertNear(2 * gammaQuantile(0.025, freedom / 2), low)
    assertNear(2 * gammaQuantile(0.975, freedom / 2), high)
  }
})

void test('F quantiles are those of the table of the upper 2.5 %', () => {
  const table = [
    [2, 2, 39],
    [4, 2, 39.25],
    [2, 4, 10.65],
    [10, 10, 3.72],
    [12, 10, 3.62],
    [30, 30, 2.07],
  ] as const
  for (const [above, below, value] of table)
    assertNear((gammaRatioQuantile(0.975, above / 2, below / 2) * below) / above, value, 0.005)
})

void test('a large shape does not underflow', () => {
  // The median of a gamma distribution tends to its shape less a third.
  assertNear(gammaQuantile(0.5, 2000), 2000 - 1 / 3)
  assertNear(gammaRatioQuantile(0.5, 2000, 2000), 1)
})

void test("the MTBF's ends are the up time over Garwood's limits of a Poisson count", () => {
  const table = [
    [1, 0.0253, 5.5716],
    [5, 1.6235, 11.6683],
    [10, 4.7954, 18.3904],
  ] as const
  for (const [failures, fewest, most] of table) {
    const { value, low, high } = mtbfOf(failures, 1000)
    assert.equal(value, 1000 / failures)
    assertNear(1000 / (high ?? 0), fewest)
    assertNear(1000 / (low ?? 0), most)
  }
})

void test('without a failure the MTBF has a lower end, and nothing else is claimed', () => {
  const { low, ...rest } = mtbfOf(0, 3688.9)
  assertNear(low, 1000, 0.01)
  assert.deepEqual(rest, { value: null, high: null })
  assert.deepEqual(mttrOf(0, 0), { value: null, low: null, high: null })
  assert.deepEqual(availabilityOf(0, 1000, 0), { value: 1, low: null, high: null })
  assert.equal(nineMoreOf(0, 1000, 0), null)
})

void test('either time of one nine more gives a tenth of the unavailability', () => {
  const { availability = 0, mtbfMs = 0, mttrMs = 0 } = nineMoreOf(2, 198_000, 2000) ?? {}
  for (const each of [availability, mtbfMs / (mtbfMs + 1000), 99_000 / (99_000 + mttrMs)])
    assertNear(each, 0.999, 1e-12)
})

const [mtbfMs, mttrMs] = [120_000, 10_000]

/** As a soak ends: at a time, or once the outage of that time is over. */
function simulate(chance: Chance, forMs: number, outageMs: () => number) {
  const seen = { failures: 0, upMs: 0, downMs: 0 }
  while (seen.upMs + seen.downMs < forMs) {
    const [nextMs, leftMs] = [chance.around(mtbfMs), forMs - seen.upMs - seen.downMs]
    seen.upMs += Math.min(nextMs, leftMs)
    if (nextMs >= leftMs) break
    seen.failures += 1
    seen.downMs += outageMs()
  }
  return seen
}

/** The shares of 1000 simulated soaks in which each interval holds the truth, of those that have one. */
function coverage(forMs: number, outageMs: (chance: Chance) => number): readonly number[] {
  const chance = new Chance(18, forMs)
  const soaks = Array.from({ length: 1000 }, () => simulate(chance, forMs, () => outageMs(chance)))
  const share = (truth: number, estimate: (soak: (typeof soaks)[number]) => Estimate): number => {
    const given = soaks.map(estimate).filter(({ low }) => low !== null)
    return given.filter(({ low, high }) => (low ?? 0) <= truth && truth <= (high ?? Infinity)).length / given.length
  }
  return [
    share(mtbfMs, ({ failures, upMs }) => mtbfOf(failures, upMs)),
    share(mttrMs, ({ failures, downMs }) => mttrOf(failures, downMs)),
    share(mtbfMs / (mtbfMs + mttrMs), ({ failures, upMs, downMs }) => availabilityOf(failures, upMs, downMs)),
  ]
}

// Chance moves a share of 1000 by 0.007.
for (const minutes of [6, 30, 90])
  void test(`in soaks of ${minutes} min the intervals hold the truth 95 times of 100, and are not much wider`, (context) => {
    const shares = coverage(minutes * 60_000, (chance) => chance.around(mttrMs))
    context.diagnostic(`MTBF, MTTR, availability: ${shares.map((each) => each.toFixed(3)).join(', ')}`)
    for (const each of shares) assert.ok(each >= 0.93 && each <= (minutes < 30 ? 0.995 : 0.98), shares.join(', '))
  })

void test('outages of one length make the intervals too wide; a rare long one among short ones makes them too narrow', () => {
  const alike = coverage(1_800_000, () => mttrMs)
  assert.ok(Math.min(...alike) >= 0.93, alike.join(', '))
  const [, ofMttr = 1] = coverage(1_800_000, (chance) => (chance.is(0.1) ? 8.2 : 0.2) * mttrMs)
  assert.ok(ofMttr < 0.8, String(ofMttr))
})
