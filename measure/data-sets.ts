// A drill is measured separately for each data set. The journal of the first data set also holds the combined result.
import { type Check, type DataSetMetrics, dataSetMetrics, exitCodes, type Journal } from '#protocol/journal.ts'
import { firstDataSet } from '#protocol/data-set.ts'
import { verdictOf } from '#runbook/objectives.ts'

/** Extracts the part of a data set's journal that is embedded in the drill's main journal. */
export function summarizeDataSet(journal: Journal): DataSetMetrics {
  const missed = journal.objectives.filter(({ status }) => status !== 'met')
  const failed = journal.checks.filter(({ status }) => status !== 'pass')
  // Parsing puts the keys in schema order, so the journal is identical after a write and a read.
  return dataSetMetrics.parse({
    verdict: journal.verdict,
    home: journal.topology.home,
    troubles: [
      ...missed.map(({ name, demanded, measured }) => `${name}: ${measured} (${demanded})`),
      ...failed.map(({ name, reason }) => `${name}: ${reason}`),
    ],
    epochs: journal.epochs,
    rto: journal.rto,
    outage: journal.outage,
    failback: journal.failback,
    rpo: journal.rpo,
    splitBrain: journal.splitBrain,
    requests: journal.requests,
    duplicates: journal.duplicates,
    falseFailovers: journal.falseFailovers,
    incidents: journal.incidents,
    unknown: journal.unknown,
    atLeast: journal.atLeast,
  })
}

function checkOf(name: string, { verdict, troubles }: DataSetMetrics): Check {
  const reason = verdict === 'pass' ? 'all objectives were met and all checks passed' : troubles.join('; ')
  return { name: `data set ${name}`, status: verdict, reason }
}

/**
 * @param own the journal of the first data set
 * @param others the results of the remaining data sets, by name
 * @returns `own`, extended with the results of all data sets and the worst verdict
 */
export function withDataSets(own: Journal, others: Readonly<Record<string, DataSetMetrics>>): Journal {
  if (Object.keys(others).length === 0) return own
  const checks = [...own.checks, ...Object.entries(others).map(([name, metrics]) => checkOf(name, metrics))]
  const verdict = verdictOf(own.objectives, checks)
  return {
    ...own,
    verdict,
    exitCode: exitCodes[verdict],
    checks,
    dataSets: { [firstDataSet]: summarizeDataSet(own), ...others },
  }
}
