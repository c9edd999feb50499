// What a soak has shown, as soak.json has it: the figures of each data set, and whether it was safe. Pure.
import { firstDataSet } from '#protocol/data-set.ts'
import type { Check, Journal, Verdict } from '#protocol/journal.ts'
import { isUnknown, type SoakFigures, soakFigures, type Unknown } from './figures.ts'

/** The checks of a drill that no outage excuses. The others are about service, which a soak measures and does not demand. */
export const safetyChecks: readonly string[] = [
  'no split brain',
  'one region per epoch',
  'one order id per write',
  'acked writes survive',
  'refused writes stay away',
  'events applied once',
  'stores of all regions agree',
]

export interface Soak {
  readonly schemaVersion: 1
  readonly verdict: Verdict
  readonly drill: string
  /** 0..1. */
  readonly slo: number
  /** Service is down where it misses these. */
  readonly thresholds: Journal['thresholds']
  readonly dataSets: Readonly<Record<string, SoakFigures | Unknown>>
  /** Safety checks that failed, a sentence each. */
  readonly violations: readonly string[]
  /** What keeps a soak without violations from passing. */
  readonly unknown: readonly string[]
  /** Other checks of the drill that did not pass: they decide nothing. */
  readonly notes: readonly string[]
}

/**
 * @param others the journals of further data sets, by their names
 * @param slo the availability that is promised, above 0 and below 1
 */
export function soakOf(journal: Journal, others: Readonly<Record<string, Journal>>, slo: number): Soak {
  const parts = Object.entries({ [firstDataSet]: journal, ...others }).map(([name, own]) => ({
    name,
    of: Object.keys(others).length === 0 ? '' : `${name}: `,
    checks: own.checks,
    figures: soakFigures(own, slo),
  }))
  const told = (isMeant: (check: Check) => boolean): readonly string[] =>
    parts.flatMap(({ of, checks }) => checks.filter(isMeant).map(({ name, reason }) => `${of}${name}: ${reason}`))
  const isOfSafety = ({ name }: Check): boolean => safetyChecks.includes(name)
  const violations = told((each) => isOfSafety(each) && each.status === 'fail')
  const unknown = [
    ...(journal.interruption === null ? [] : [`the soak ended early: ${journal.interruption}`]),
    ...parts.flatMap(({ of, figures }) => reasonsIn(figures).map((reason) => `${of}${reason}`)),
    ...told((each) => isOfSafety(each) && each.status === 'unknown'),
  ]
  return {
    schemaVersion: 1,
    verdict: violations.length > 0 ? 'fail' : unknown.length > 0 ? 'unknown' : 'pass',
    drill: journal.drill,
    slo,
    thresholds: journal.thresholds,
    dataSets: Object.fromEntries(parts.map(({ name, figures }) => [name, figures])),
    violations,
    unknown,
    notes: told((each) => !isOfSafety(each) && each.status !== 'pass' && each.reason !== journal.interruption),
  }
}

function reasonsIn(figures: SoakFigures | Unknown): readonly string[] {
  const all: readonly unknown[] = [figures, ...Object.values(figures)]
  return [...new Set(all.filter(isUnknown).map(({ unknown }) => unknown))]
}
