// The data sets table of the HTML report.
import type { Journal } from '#protocol/journal.ts'
import { dataSetHeaders, dataSetRows } from './data-set-rows.ts'
import { escapeMarkup } from './escape.ts'
import { metricCell, statusBadge, table, textCell } from './markup.ts'

/** Returns an empty string if the world has only one data set. */
export function renderDataSets(journal: Journal): string {
  const rows = dataSetRows(journal)
  if (rows.length === 0) return ''
  return table({
    caption: `Each data set has its own primary. The other tables and charts on this page show ${rows[0]?.name}.`,
    heads: [...dataSetHeaders, 'result'],
    rows: rows.map((row) => [
      row.report === null
        ? textCell(row.name)
        : { html: `<a href="${escapeMarkup(row.report)}">${escapeMarkup(row.name)}</a>` },
      textCell(row.home),
      textCell(row.primaries),
      ...[row.firstWrite, row.restored, row.gap, row.lost].map(metricCell),
      { html: statusBadge(row.verdict) },
    ]),
  })
}
