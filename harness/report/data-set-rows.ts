// Per-data-set results, shared by the terminal, HTML and Markdown reports.
import { summarizeDataSet } from '#harness/measure/verdict/data-sets.ts'
import type { DataSetMetrics, Journal } from '#protocol/journal.ts'
import {
  formatMetric,
  recoveredWithoutFailover,
  formatLostWrites,
  formatRestored,
  type FormattedMetric,
} from './format-metrics.ts'
import { formatUpperBound } from './uncertainty.ts'

export interface DataSetRow {
  readonly name: string
  readonly home: string
  readonly verdict: DataSetMetrics['verdict']
  /** Sequence of primary regions, such as `a, b, a`. */
  readonly primaries: string
  readonly firstWrite: FormattedMetric
  readonly restored: FormattedMetric
  readonly gap: FormattedMetric
  readonly lost: FormattedMetric
  /** Path of the data set's report, relative to the main report; null for the first data set. */
  readonly report: string | null
}

function firstWriteIn(own: Journal): FormattedMetric {
  const { firstWriteMs, firstWriteResolutionMs, firstWriteIncident } = own.rto
  const incident = own.incidents.find(({ id }) => id === firstWriteIncident)
  if (incident !== undefined && recoveredWithoutFailover(incident)) return { text: 'no failover', why: null }
  return formatMetric(own, 'rto.firstWriteMs', firstWriteMs, (value) => formatUpperBound(value, firstWriteResolutionMs))
}

export const dataSetHeaders = ['data set', 'home', 'primary', 'first write', 'restored', 'longest gap', 'lost'] as const

/** Returns no rows if the world has only one data set. */
export function dataSetRows(journal: Journal): readonly DataSetRow[] {
  return rowsOf(journal, journal.dataSets ?? {})
}

/** Returns a row for each data set, even if there is only one. */
export function allDataSetRows(journal: Journal, firstDataSet: string): readonly DataSetRow[] {
  return rowsOf(journal, journal.dataSets ?? { [firstDataSet]: summarizeDataSet(journal) })
}

function rowsOf(journal: Journal, dataSets: NonNullable<Journal['dataSets']>): readonly DataSetRow[] {
  return Object.entries(dataSets).map(([name, metrics], index) => {
    const own: Journal = { ...journal, ...metrics }
    return {
      name,
      home: metrics.home,
      verdict: metrics.verdict,
      primaries: metrics.epochs.map(({ region }) => region ?? '?').join(', '),
      firstWrite: firstWriteIn(own),
      restored: formatRestored(own, 'rto', metrics.rto, true),
      gap: formatMetric(own, 'outage.longestMs', metrics.outage.longestMs, (value) =>
        formatUpperBound(value, metrics.outage.resolutionMs),
      ),
      lost: formatLostWrites(own, 'rpo', metrics.rpo),
      report: index === 0 ? null : `${name}/report.html`,
    }
  })
}
