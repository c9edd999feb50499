// A drill is measured separately for each data set. The journal of the first data set also holds the combined result.
import {
  dataSetMetrics,
  exitCodes,
  findingKinds,
  type Check,
  type DataSetMetrics,
  type Journal,
} from '#protocol/journal.ts'
import { verdictOf } from './evaluate-objective.ts'

/** Extracts the part of a data set's journal that is embedded in the drill's main journal. */
export function summarizeDataSet(journal: Journal): DataSetMetrics {
  const missed = journal.objectives.filter(({ status }) => status !== 'met')
  const failed = journal.checks.filter(({ status }) => status !== 'pass')
  // Parsing selects the keys in schema order, so the journal is identical after a write and a read.
  return dataSetMetrics.parse({
    ...journal,
    home: journal.topology.home,
    problems: [
      ...missed.map(({ name, target, measured }) => `${name}: ${measured} (${target})`),
      ...failed.map(({ name, reason }) => `${name}: ${reason}`),
    ],
  })
}

function checkOf(name: string, { verdict, problems }: DataSetMetrics): Check {
  const reason = verdict === 'pass' ? 'all objectives were met and all checks passed' : problems.join('; ')
  return { name: `data set ${name}`, kind: 'liveness', status: verdict, reason }
}

/**
 * @param own the journal of the first data set
 * @param others the results of the remaining data sets, by name
 * @returns `own`, extended with the results of all data sets and the worst verdict
 */
export function withDataSets(own: Journal, others: Readonly<Record<string, DataSetMetrics>>, ownName: string): Journal {
  if (Object.keys(others).length === 0) return own
  const checks = [...own.checks, ...Object.entries(others).map(([name, metrics]) => checkOf(name, metrics))]
  const verdict = verdictOf(own.objectives, checks)
  // Findings about the runbook or the world are the same for every data set.
  const findings = Object.entries(others).flatMap(([name, metrics]) =>
    metrics.findings
      .filter(({ kind }) => !['reused-world', 'not-covered', 'default-objective'].includes(kind))
      .map(({ kind, message }) => ({ kind, message: `Data set ${name}: ${message}` })),
  )
  return {
    ...own,
    findings: [...own.findings, ...findings].toSorted(
      (left, right) => findingKinds.indexOf(left.kind) - findingKinds.indexOf(right.kind),
    ),
    verdict,
    exitCode: exitCodes[verdict],
    checks,
    dataSets: { [ownName]: summarizeDataSet(own), ...others },
  }
}
