// Recommends the cheapest pattern that met an RTO and an RPO in every stored drill.
import { distribution } from '#harness/report/distribution.ts'
import { formatCount } from '#harness/report/format.ts'
import { formatMs } from '#harness/runbook/objectives.ts'
import { formatMoney, priceLines } from '../cost/cost.ts'
import type { PriceSheet } from '../cost/price-sheet.ts'
import { caveatsOf, type ComparedName, comparedNames, multiWriter } from './compared.ts'
import { type Comparison, costOf, type PatternRun } from './comparison.ts'
import { formatCostRatio, isCostWithinNoise } from './differences.ts'
import { scaleCaveat } from './table.ts'

export interface Requirements {
  readonly rtoMs: number
  readonly rpoMs: number
  /** Per month, in the price sheet's currency; null for no limit. */
  readonly budget: number | null
}

export interface Candidate {
  readonly pattern: ComparedName
  readonly drills: number
  /** Drills whose own verdict was not `pass`, for whatever reason. */
  readonly notPassed: number
  /** Worst values among the drills in which they were measured. */
  readonly worstRtoMs: number | null
  readonly worstRpoMs: number | null
  /** Cost of all regions, from the most recent successful usage measurement. */
  readonly costPerMonth: number | null
  /** Reasons for rejecting the pattern; empty for the recommended one. */
  readonly whyNot: readonly string[]
  /** Risks that the drills do not measure; empty without drills. */
  readonly caveats: readonly string[]
}

export interface Advice {
  readonly demands: Requirements
  readonly prices: PriceSheet
  readonly advised: ComparedName | null
  readonly candidates: readonly Candidate[]
}

const worst = (values: readonly (number | null)[]): number | null => distribution(values)?.max ?? null

/** The upper bound of the RTO. A result that meets the objective only within measurement error does not count as met. */
function rtoOf({ restoredMs, resolutionMs }: PatternRun): number | null {
  return restoredMs === null ? null : restoredMs + (resolutionMs ?? 0)
}

function otherOutageOf({ otherOutageMs, otherOutageResolutionMs }: PatternRun): number | null {
  return otherOutageMs === null ? null : otherOutageMs + otherOutageResolutionMs
}

function missedIn(runs: readonly PatternRun[], { rtoMs, rpoMs }: Requirements): readonly string[] {
  if (runs.length === 0) return ['no drill is stored']
  const where = (problem: string, predicate: (run: PatternRun) => boolean): readonly string[] => {
    const count = runs.filter(predicate).length
    return count === 0 ? [] : [`${problem} in ${count} of ${formatCount(runs.length, 'drill')}`]
  }
  const [rto, rpo] = [worst(runs.map(rtoOf)), worst(runs.map((run) => run.rpoMs))]
  const other = worst(runs.map(otherOutageOf))
  // A single lost write spans no time, so an RPO of 0 is checked by count.
  const losesMore = (run: PatternRun): boolean => (rpoMs === 0 ? (run.lost ?? 0) > 0 : (run.rpoMs ?? 0) > rpoMs)
  return [
    ...where(`RTO missed (worst ${formatMs(rto)})`, (run) => (rtoOf(run) ?? 0) > rtoMs),
    ...where('service did not recover', (run) => run.stillOutMs !== null),
    ...where('RTO unknown', (run) => run.restoredMs === null && run.stillOutMs === null),
    ...where(
      `another outage was longer than the RTO (worst ${formatMs(other)})`,
      (run) => (otherOutageOf(run) ?? 0) > rtoMs,
    ),
    ...where('another outage has no known end', (run) => run.otherOutageMs === null && run.restoredMs !== null),
    ...where(`RPO missed (worst ${formatMs(rpo)})`, losesMore),
    ...where('RPO unknown', (run) => run.rpoMs === null),
  ]
}

function candidateOf(
  pattern: ComparedName,
  stored: readonly Comparison[],
  demands: Requirements,
  sheet: PriceSheet,
): Candidate {
  const measured = stored.flatMap(({ patterns }) => patterns).filter((each) => each.pattern === pattern)
  const runs = measured.flatMap((each) => each.runs)
  const cost = measured.map((each) => costOf(each, sheet)).findLast((each) => each !== null)?.world ?? null
  const exceedsBudget = cost !== null && demands.budget !== null && cost > demands.budget
  return {
    pattern,
    drills: runs.length,
    notPassed: runs.filter(({ verdict }) => verdict !== 'pass').length,
    worstRtoMs: worst(runs.map(rtoOf)),
    worstRpoMs: worst(runs.map(({ rpoMs }) => rpoMs)),
    costPerMonth: cost,
    whyNot: [
      ...missedIn(runs, demands),
      ...(pattern === multiWriter && demands.rpoMs === 0 ? ['an RPO of 0 depends on the lost region returning'] : []),
      ...(cost === null && runs.length > 0 ? ['its cost is unknown'] : []),
      ...(exceedsBudget ? [`${formatMoney(cost, sheet)} per month is above the budget`] : []),
    ],
    caveats: runs.length === 0 ? [] : caveatsOf(pattern),
  }
}

/** @param stored comparisons, oldest first */
export function advise(stored: readonly Comparison[], demands: Requirements, sheet: PriceSheet): Advice {
  const all = comparedNames.map((pattern) => candidateOf(pattern, stored, demands, sheet))
  const fitting = all.filter(({ whyNot }) => whyNot.length === 0)
  const [cheapest] = fitting.toSorted((left, right) => (left.costPerMonth ?? 0) - (right.costPerMonth ?? 0))
  const candidates = all.map((each) => {
    if (each === cheapest || !fitting.includes(each)) return each
    const baseline = cheapest?.costPerMonth ?? null
    const cost = `${formatCostRatio(each.costPerMonth, baseline)}, ${formatMoney(each.costPerMonth, sheet)} per month`
    const reason = isCostWithinNoise(each.costPerMonth, baseline)
      ? 'and the cost difference is within noise, so either will do'
      : 'but costs more'
    return { ...each, whyNot: [`met both in ${formatCount(each.drills, 'drill')}, ${reason} (${cost})`] }
  })
  return { demands, prices: sheet, advised: cheapest?.pattern ?? null, candidates }
}

/** Lists each other known cost as a multiple of the recommended pattern's cost, or else of the lowest cost. */
function costRatioLines(candidates: readonly Candidate[], chosen: Candidate | undefined): readonly string[] {
  const priced = candidates
    .filter(({ costPerMonth }) => costPerMonth !== null)
    .toSorted((left, right) => (left.costPerMonth ?? 0) - (right.costPerMonth ?? 0))
  const baseline = chosen ?? priced[0]
  if (baseline === undefined || priced.length < 2) return []
  const ratios = priced
    .filter((each) => each !== baseline)
    .map(({ pattern, costPerMonth }) => {
      const noise = isCostWithinNoise(costPerMonth, baseline.costPerMonth) ? ' (within noise)' : ''
      return `${pattern} ${formatCostRatio(costPerMonth, baseline.costPerMonth)}${noise}`
    })
  return [`Cost relative to ${baseline.pattern}: ${ratios.join(', ')}.`]
}

export function formatAdvice({ demands, prices, advised, candidates }: Advice): string {
  const budget = demands.budget === null ? '' : ` for at most ${formatMoney(demands.budget, prices)} per month`
  const requirements = `an RTO of ${formatMs(demands.rtoMs)} and an RPO of ${formatMs(demands.rpoMs)}${budget}`
  const chosen = candidates.find(({ pattern }) => pattern === advised)
  const ratios = costRatioLines(candidates, chosen)
  const head =
    chosen === undefined
      ? [`No pattern met ${requirements} in all its drills on this machine.`, ...ratios]
      : [
          `${chosen.pattern} is the cheapest pattern that met ${requirements} in all its drills on this machine.`,
          ...ratios,
          `${formatCount(chosen.drills, 'drill')}, worst RTO ${formatMs(chosen.worstRtoMs)}, worst RPO ${formatMs(chosen.worstRpoMs)}, ${formatMoney(chosen.costPerMonth, prices)} per month.`,
          ...(chosen.notPassed === 0
            ? []
            : [
                `But ${chosen.notPassed} of them did not pass; see why: ./firedrill history region-loss-${chosen.pattern}`,
              ]),
          ...chosen.caveats,
        ]
  const others = candidates.filter((each) => each !== chosen)
  return [
    ...head,
    '',
    ...others.map(({ pattern, whyNot }) => `not ${pattern}: ${whyNot.join('; ')}`),
    '',
    ...others.flatMap(({ caveats }) => caveats),
    scaleCaveat,
    ...priceLines(prices),
  ].join('\n')
}
