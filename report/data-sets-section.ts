// The data sets of a drill as a table of its report.
import type { Journal } from '#protocol/journal.ts'
import { dataSetHeads, dataSetRows } from './data-set-rows.ts'
import { escapeMarkup } from './escape.ts'
import { known, state, table, words } from './markup.ts'

/** Empty where the world had but one. */
export function renderDataSets(journal: Journal): string {
  const rows = dataSetRows(journal)
  if (rows.length === 0) return ''
  return table({
    caption: `Each data set has a primary of its own. The other tables and charts of this page are those of ${rows[0]?.name}.`,
    heads: [...dataSetHeads, 'result'],
    rows: rows.map((row) => [
      row.report === null
        ? words(row.name)
        : { html: `<a href="${escapeMarkup(row.report)}">${escapeMarkup(row.name)}</a>` },
      words(row.home),
      words(row.primaries),
      ...[row.firstWrite, row.restored, row.gap, row.lost].map(known),
      { html: state(row.verdict) },
    ]),
  })
}
