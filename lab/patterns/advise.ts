// The cheapest pattern that met an RTO and an RPO in every stored drill. Pure.
import { type PatternName, patternNames } from '#protocol/patterns/patterns.ts'
import { distribution } from '#report/distribution.ts'
import { many } from '#report/words.ts'
import { formatMs } from '#runbook/objectives.ts'
import { moneyText, priceLines } from '../cost/cost.ts'
import type { PriceSheet } from '../cost/price-sheet.ts'
import { type Comparison, costOf, type PatternRun } from './comparison.ts'
import { smallWorldWords } from './table.ts'

export interface Demands {
  readonly rtoMs: number
  readonly rpoMs: number
  /** Per month, in the sheet's currency; null: any. */
  readonly budget: number | null
}

export interface Candidate {
  readonly pattern: PatternName
  readonly drills: number
  /** Drills whose own verdict was not `pass`, for whatever reason. */
  readonly notPassed: number
  /** Of the drills in which they are known. */
  readonly worstRtoMs: number | null
  readonly worstRpoMs: number | null
  /** Of the whole world, by its latest known use. */
  readonly costPerMonth: number | null
  /** Empty for the one that is advised. */
  readonly whyNot: readonly string[]
}

export interface Advice {
  readonly demands: Demands
  readonly prices: PriceSheet
  readonly advised: PatternName | null
  readonly candidates: readonly Candidate[]
}

const worst = (values: readonly (number | null)[]): number | null => distribution(values)?.max ?? null

/** The most that it may have been: a figure that meets the demand only within its doubt has not met it. */
function rtoOf({ restoredMs, resolutionMs }: PatternRun): number | null {
  return restoredMs === null ? null : restoredMs + (resolutionMs ?? 0)
}

function otherOutageOf({ otherOutageMs, otherOutageResolutionMs }: PatternRun): number | null {
  return otherOutageMs === null ? null : otherOutageMs + otherOutageResolutionMs
}

function missedIn(runs: readonly PatternRun[], { rtoMs, rpoMs }: Demands): readonly string[] {
  if (runs.length === 0) return ['no drill is stored']
  const where = (what: string, isSo: (run: PatternRun) => boolean): readonly string[] => {
    const count = runs.filter(isSo).length
    return count === 0 ? [] : [`${what} in ${count} of ${many(runs.length, 'drill')}`]
  }
  const [rto, rpo] = [worst(runs.map(rtoOf)), worst(runs.map((run) => run.rpoMs))]
  const other = worst(runs.map(otherOutageOf))
  // Lost writes may span no time, and an RPO of 0 allows none.
  const losesMore = (run: PatternRun): boolean => (rpoMs === 0 ? (run.lost ?? 0) > 0 : (run.rpoMs ?? 0) > rpoMs)
  return [
    ...where(`RTO missed (worst ${formatMs(rto)})`, (run) => (rtoOf(run) ?? 0) > rtoMs),
    ...where('service did not come back', (run) => run.stillOutMs !== null),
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
  pattern: PatternName,
  stored: readonly Comparison[],
  demands: Demands,
  sheet: PriceSheet,
): Candidate {
  const measured = stored.flatMap(({ patterns }) => patterns).filter((each) => each.pattern === pattern)
  const runs = measured.flatMap((each) => each.runs)
  const cost = measured.map((each) => costOf(each, sheet)).findLast((each) => each !== null)?.world ?? null
  const isTooDear = cost !== null && demands.budget !== null && cost > demands.budget
  return {
    pattern,
    drills: runs.length,
    notPassed: runs.filter(({ verdict }) => verdict !== 'pass').length,
    worstRtoMs: worst(runs.map(rtoOf)),
    worstRpoMs: worst(runs.map(({ rpoMs }) => rpoMs)),
    costPerMonth: cost,
    whyNot: [
      ...missedIn(runs, demands),
      ...(cost === null && runs.length > 0 ? ['its cost is unknown'] : []),
      ...(isTooDear ? [`${moneyText(cost, sheet)} per month is above the budget`] : []),
    ],
  }
}

/** @param stored the oldest first */
export function advise(stored: readonly Comparison[], demands: Demands, sheet: PriceSheet): Advice {
  const all = patternNames.map((pattern) => candidateOf(pattern, stored, demands, sheet))
  const fitting = all.filter(({ whyNot }) => whyNot.length === 0)
  const [cheapest] = fitting.toSorted((left, right) => (left.costPerMonth ?? 0) - (right.costPerMonth ?? 0))
  const candidates = all.map((each) => {
    if (each === cheapest || !fitting.includes(each)) return each
    const cost = moneyText(each.costPerMonth, sheet)
    return { ...each, whyNot: [`met both in ${many(each.drills, 'drill')}, but is not cheaper: ${cost} per month`] }
  })
  return { demands, prices: sheet, advised: cheapest?.pattern ?? null, candidates }
}

export function adviceScreen({ demands, prices, advised, candidates }: Advice): string {
  const budget = demands.budget === null ? '' : ` for at most ${moneyText(demands.budget, prices)} per month`
  const asked = `an RTO of ${formatMs(demands.rtoMs)} and an RPO of ${formatMs(demands.rpoMs)}${budget}`
  const chosen = candidates.find(({ pattern }) => pattern === advised)
  const head =
    chosen === undefined
      ? [`No pattern met ${asked} in all its drills on this machine.`]
      : [
          `${chosen.pattern} is the cheapest pattern that met ${asked} in all its drills on this machine.`,
          `${many(chosen.drills, 'drill')}, worst RTO ${formatMs(chosen.worstRtoMs)}, worst RPO ${formatMs(chosen.worstRpoMs)}, ${moneyText(chosen.costPerMonth, prices)} per month.`,
          ...(chosen.notPassed === 0
            ? []
            : [
                `But ${chosen.notPassed} of them did not pass; see why: ./firedrill history region-loss-${chosen.pattern}`,
              ]),
        ]
  const others = candidates.filter((each) => each !== chosen)
  return [
    ...head,
    '',
    ...others.map(({ pattern, whyNot }) => `not ${pattern}: ${whyNot.join('; ')}`),
    '',
    smallWorldWords,
    ...priceLines(prices),
  ].join('\n')
}
