// Lists lost, duplicated and divergent orders, and the transactions that rewinds discarded.
import { escapeMarkup } from '#harness/report/escape.ts'
import { formatMetric, type FormattedMetric, lostIds } from '#harness/report/format-metrics.ts'
import { idList, numberCell, table, textCell } from '#harness/report/markup.ts'
import type { Journal } from '#protocol/journal.ts'
import {
  type DerivedStore,
  derivedStores,
  eventStores,
  storeLabels,
  stores,
} from '#services/shared/reference/stores.ts'

function withReason({ text, why }: FormattedMetric): string {
  return why === null ? text : `${text} (${why})`
}

/** The count is a lower bound if the start of the discarded WAL was removed before it could be exported. */
function formatCount(count: number, isExact: boolean): string {
  return isExact ? String(count) : `at least ${count}`
}

function exportsText({ exports }: Journal): string {
  if (exports.length === 0) return ''
  const rows = exports.map((each) => [
    textCell(each.name),
    textCell(each.region),
    numberCell(String(each.epoch)),
    numberCell(formatCount(each.transactions, each.whole)),
    numberCell(formatCount(each.orderIds.length, each.whole)),
  ])
  return [
    '<h3>Discarded by a rewind</h3>',
    table({
      caption:
        'Transactions on a rejoining node that are not part of the surviving history. The readable ones were saved under exports/ in the drill’s folder.',
      heads: ['file', 'region', 'when joining epoch', 'transactions', 'orders'],
      rows,
    }),
    ...exports.map((each) => idList(`Orders in ${each.name}`, each.orderIds)),
  ].join('\n')
}

function regional(store: DerivedStore, missing: Journal['lost'][DerivedStore]): string {
  return idList(
    `Orders whose ${stores[store].holds} is missing in a region’s ${store === 'objects' ? 'object store' : storeLabels[store]}`,
    missing.map(({ region, id }) => `${region} ${id}`),
  )
}

export function renderOrderLosses(journal: Journal): string {
  const { lost, duplicated, divergent, duplicates } = journal
  const items = [
    idList('Acknowledged orders that are missing from Postgres', lostIds(journal)),
    ...derivedStores.map((store) => regional(store, lost[store] ?? [])),
    idList(
      'Acknowledged orders that stores disagree about',
      divergent.map(
        ({ orderId, presentIn, missingFrom }) =>
          `${orderId}: in ${presentIn.join(', ')}; not in ${missingFrom.join(', ')}`,
      ),
    ),
    exportsText(journal),
    idList(
      `Events that a region’s ${eventStores.map((store) => storeLabels[store]).join(' or ')} holds more than once`,
      duplicated.map(({ region, eventId, times }) => `${region} ${eventId} ${times} times`),
    ),
  ].filter((each) => each !== '')
  const delivered = withReason(formatMetric(journal, 'duplicates.delivered', duplicates.delivered))
  const applied = withReason(formatMetric(journal, 'duplicates.appliedTwice', duplicates.appliedTwice))
  const twice = `Events delivered twice: ${delivered} (allowed with at-least-once delivery). Applied twice: ${applied} (must be 0).`
  return [`<p>${escapeMarkup(twice)}</p>`, ...items].join('\n')
}
