// Builds the contents of soak.json: the metrics of each data set and the safety verdict.
import { problemsOf } from '#harness/report/rules.ts'
import { dataSetJournals, type Journal, type Verdict } from '#schema/journal.ts'
import type { RuleResult } from '#schema/rules.ts'
import { longestOutages, type RankedOutage } from '../fuzz/longest-outages.ts'
import { computeSoakMetrics, isUnknown, type SoakMetrics, type UnknownSoakMetric } from './metrics.ts'

export interface SoakResult {
  readonly schemaVersion: 1
  readonly verdict: Verdict
  readonly drill: string
  /** Target availability, from 0 to 1. */
  readonly slo: number
  /** Service counts as down while it misses these thresholds. */
  readonly thresholds: Journal['thresholds']
  readonly dataSets: Readonly<Record<string, SoakMetrics | UnknownSoakMetric>>
  readonly longestOutages: readonly RankedOutage[]
  /** One message per failed safety check or missed RPO. */
  readonly violations: readonly string[]
  /** Reasons why the result is inconclusive. */
  readonly unknown: readonly string[]
  /** Liveness checks that did not pass. They do not affect the verdict. */
  readonly notes: readonly string[]
}

/** @param slo the target availability, between 0 and 1 exclusive */
export function evaluateSoak(journal: Journal, slo: number): SoakResult {
  const parts = dataSetJournals(journal).map((own) => ({
    name: own.dataSet,
    of: journal.dataSets === undefined ? '' : `${own.dataSet}: `,
    problems: problemsOf(own).filter(({ id }) => id !== 'drill-complete'),
    metrics: computeSoakMetrics(own, slo),
  }))
  const describe = (matches: (result: RuleResult) => boolean): string[] =>
    parts.flatMap(({ of, problems }) => problems.filter(matches).map(({ id, reason }) => `${of}${id}: ${reason}`))
  // The other rules concern availability, which a soak only measures.
  const isAboutData = ({ id, kind }: RuleResult): boolean => kind === 'safety' || id === 'rpo'
  const violations = describe((result) => isAboutData(result) && result.status === 'fail')
  const unknown = [
    ...(journal.interruption === null ? [] : [`the soak ended early: ${journal.interruption}`]),
    ...parts.flatMap(({ of, metrics }) => reasonsIn(metrics).map((reason) => `${of}${reason}`)),
    ...describe((result) => result.kind === 'validity' || (isAboutData(result) && result.status === 'unknown')),
  ]
  return {
    schemaVersion: 1,
    verdict: violations.length > 0 ? 'fail' : unknown.length > 0 ? 'unknown' : 'pass',
    drill: journal.drill,
    slo,
    thresholds: journal.thresholds,
    dataSets: Object.fromEntries(parts.map(({ name, metrics }) => [name, metrics])),
    longestOutages: longestOutages([['', journal]]),
    violations,
    unknown,
    notes: describe(({ kind }) => kind === 'liveness'),
  }
}

function reasonsIn(metrics: SoakMetrics | UnknownSoakMetric): readonly string[] {
  const all: readonly unknown[] = [metrics, ...Object.values(metrics)]
  return [...new Set(all.filter(isUnknown).map(({ unknown }) => unknown))]
}
