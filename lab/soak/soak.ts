// Builds the contents of soak.json: the metrics of each data set and the safety verdict.
import { type Check, dataSetJournals, type Journal, type ObjectiveResult, type Verdict } from '#protocol/journal.ts'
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
    checks: own.checks,
    objectives: own.objectives,
    metrics: computeSoakMetrics(own, slo),
  }))
  const describeChecks = (predicate: (check: Check) => boolean): string[] =>
    parts.flatMap(({ of, checks }) => checks.filter(predicate).map(({ name, reason }) => `${of}${name}: ${reason}`))
  const describeObjectives = (wanted: ObjectiveResult['status']): string[] =>
    parts.flatMap(({ of, objectives }) =>
      objectives
        .filter(({ name, status }) => name === 'rpo' && status === wanted)
        .map(({ name, measured }) => `${of}${name}: ${measured}`),
    )
  // Liveness checks concern availability, which a soak only measures.
  const isViolation = ({ kind, status }: Check): boolean => kind === 'safety' && status === 'fail'
  const isOpen = (check: Check): boolean =>
    check.status !== 'pass' && !isViolation(check) && check.reason !== journal.interruption
  const violations = [...describeChecks(isViolation), ...describeObjectives('missed')]
  const unknown = [
    ...(journal.interruption === null ? [] : [`the soak ended early: ${journal.interruption}`]),
    ...parts.flatMap(({ of, metrics }) => reasonsIn(metrics).map((reason) => `${of}${reason}`)),
    ...describeChecks((check) => isOpen(check) && check.kind !== 'liveness'),
    ...describeObjectives('unknown'),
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
    notes: describeChecks((check) => isOpen(check) && check.kind === 'liveness'),
  }
}

function reasonsIn(metrics: SoakMetrics | UnknownSoakMetric): readonly string[] {
  const all: readonly unknown[] = [metrics, ...Object.values(metrics)]
  return [...new Set(all.filter(isUnknown).map(({ unknown }) => unknown))]
}
