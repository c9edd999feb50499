// Report sections on lost, duplicated and divergent data, with counts and IDs.
import { storesIn } from '#protocol/layout.ts'
import type { Journal } from '#protocol/journal.ts'
import { formatMs } from '#runbook/objectives.ts'
import { escapeMarkup } from './escape.ts'
import {
  formatFailbackGap,
  formatMetric,
  formatLongestGap,
  formatRequestCounts,
  type FormattedMetric,
} from './format-metrics.ts'
import { numberCell, idList, metricCell, table, textCell } from './markup.ts'
import { type DerivedStore, derivedStores, eventStores, storeLabels, storeNames, stores } from '#protocol/stores.ts'

function withReason({ text, why }: FormattedMetric): string {
  return why === null ? text : `${text} (${why})`
}

function lossTable(journal: Journal): string {
  const { rpo } = journal
  return table({
    caption:
      'Acknowledged writes that the final reads did not find. The window runs from the oldest lost ack to the next fault or command, or to the newest lost ack if that is later. The largest window of any incident is shown.',
    heads: ['store', 'data checked', 'lost', 'window'],
    rows: storesIn(journal.topology, storeNames).map((store) => [
      textCell(store),
      textCell(store === 'postgres' ? 'acknowledged orders' : `their ${stores[store].holds}s, in any live region`),
      metricCell(formatMetric(journal, `rpo.${store}.lostCount`, rpo[store].lostCount)),
      rpo[store].lostCount === 0
        ? numberCell('none')
        : metricCell(formatMetric(journal, `rpo.${store}.windowMs`, rpo[store].windowMs, formatMs)),
    ]),
  })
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
    ...exports
      .filter((each) => each.orderIds.length > 0)
      .map((each) => idList(`Orders in ${each.name}`, each.orderIds)),
  ].join('\n')
}

function regional(store: DerivedStore, missing: Journal['lost'][DerivedStore]): string {
  return missing.length === 0
    ? ''
    : idList(
        `Orders whose ${stores[store].holds} is missing in a region’s ${store === 'objects' ? 'object store' : storeLabels[store]}`,
        missing.map(({ region, orderId }) => `${region} ${orderId}`),
      )
}

export function renderLosses(journal: Journal): string {
  const { lost, duplicated, divergent, refusedButPresent, duplicates } = journal
  const items = [
    lost.postgres.length === 0 ? '' : idList('Acknowledged orders that are missing from Postgres', lost.postgres),
    ...derivedStores.map((store) => regional(store, lost[store])),
    divergent.length === 0
      ? ''
      : idList(
          'Acknowledged orders that stores disagree about',
          divergent.map(
            ({ orderId, presentIn, missingFrom }) =>
              `${orderId}: in ${presentIn.join(', ')}; not in ${missingFrom.join(', ')}`,
          ),
        ),
    refusedButPresent.length === 0 ? '' : idList('Writes that were rejected but applied', refusedButPresent),
    exportsText(journal),
    duplicated.length === 0
      ? ''
      : idList(
          `Events that a region’s ${eventStores.map((store) => storeLabels[store]).join(' or ')} holds more than once`,
          duplicated.map(({ region, eventId, times }) => `${region} ${eventId} ${times} times`),
        ),
  ].filter((each) => each !== '')
  const delivered = withReason(formatMetric(journal, 'duplicates.delivered', duplicates.delivered))
  const applied = withReason(formatMetric(journal, 'duplicates.appliedTwice', duplicates.appliedTwice))
  const twice = `Events delivered twice: ${delivered} (allowed with at-least-once delivery). Applied twice: ${applied} (must be 0).`
  return [lossTable(journal), `<p>${escapeMarkup(twice)}</p>`, ...items].join('\n')
}

export function renderOtherMetrics(journal: Journal): string {
  const { failback, splitBrain, staleReads, falseFailovers, wanBytes } = journal
  const split = formatMetric(journal, 'splitBrain.count', splitBrain.count, (value) =>
    value === 0
      ? '0 writes'
      : `${value} writes, ${formatMetric(journal, 'splitBrain.ms', splitBrain.ms, formatMs).text}`,
  )
  const rows: readonly (readonly [string, FormattedMetric])[] = [
    ['longest time without an ack', formatLongestGap(journal)],
    ['failback: longest time without an ack', formatFailbackGap(journal)],
    ['failback: unsuccessful requests', formatMetric(journal, 'failback.failed', failback.failed)],
    ['split brain', split],
    ['requests', formatRequestCounts(journal)],
    ['stale reads', formatMetric(journal, 'staleReads', staleReads)],
    ['false failovers', formatMetric(journal, 'falseFailovers', falseFailovers)],
    ['WAN traffic', formatMetric(journal, 'wanBytes', wanBytes, (bytes) => `${(bytes / 1e6).toFixed(1)} MB`)],
  ]
  return table({
    caption: 'Other metrics',
    heads: ['metric', 'measured'],
    rows: rows.map(([name, { text, why }]) => [textCell(name), { ...metricCell({ text, why }), isNumeric: false }]),
  })
}
