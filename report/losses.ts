// What was lost, held twice or differs between stores: the figures, and each item by its id.
import { storesIn } from '#protocol/layout.ts'
import type { Journal } from '#protocol/journal.ts'
import { formatMs } from '#runbook/objectives.ts'
import { escapeMarkup } from './escape.ts'
import { failbackGapOf, figureOf, longestGapOf, requestsOf, type Figure } from './figures.ts'
import { figure, idList, known, table, words } from './markup.ts'
import { type DerivedStore, derivedStores, eventStores, storeLabels, storeNames, stores } from '#protocol/stores.ts'

function inWords({ text, why }: Figure): string {
  return why === null ? text : `${text} (${why})`
}

function lossTable(journal: Journal): string {
  const { rpo } = journal
  return table({
    caption:
      'Acknowledged writes that the final reads did not find. Window: from the oldest lost ack to the fault or order that struck then, or to the newest lost ack after it; the largest of all incidents.',
    heads: ['store', 'what was looked for', 'lost', 'window'],
    rows: storesIn(journal.topology, storeNames).map((store) => [
      words(store),
      words(store === 'postgres' ? 'acknowledged orders' : `their ${stores[store].holds}s, in any live region`),
      known(figureOf(journal, `rpo.${store}.lostCount`, rpo[store].lostCount)),
      rpo[store].lostCount === 0
        ? figure('none')
        : known(figureOf(journal, `rpo.${store}.windowMs`, rpo[store].windowMs, formatMs)),
    ]),
  })
}

/** The beginning of a long tail may have been removed before it could be read. */
function atLeast(count: number, isWhole: boolean): string {
  return isWhole ? String(count) : `at least ${count}`
}

function exportsText({ exports }: Journal): string {
  if (exports.length === 0) return ''
  const rows = exports.map((each) => [
    words(each.name),
    words(each.region),
    figure(String(each.epoch)),
    figure(atLeast(each.transactions, each.whole)),
    figure(atLeast(each.orderIds.length, each.whole)),
  ])
  return [
    '<h3>Thrown away by a rewind</h3>',
    table({
      caption:
        'Transactions that a returning node had and the surviving history has not. What could still be read of them was kept: each is a file in the drill’s folder, exports/.',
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
    lost.postgres.length === 0 ? '' : idList('Acknowledged orders that are gone from Postgres', lost.postgres),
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
    refusedButPresent.length === 0
      ? ''
      : idList('Writes that were refused as not done, and yet are there', refusedButPresent),
    exportsText(journal),
    duplicated.length === 0
      ? ''
      : idList(
          `Events that a region’s ${eventStores.map((store) => storeLabels[store]).join(' or ')} holds more than once`,
          duplicated.map(({ region, eventId, times }) => `${region} ${eventId} ${times} times`),
        ),
  ].filter((each) => each !== '')
  const delivered = inWords(figureOf(journal, 'duplicates.delivered', duplicates.delivered))
  const applied = inWords(figureOf(journal, 'duplicates.appliedTwice', duplicates.appliedTwice))
  const twice = `Events delivered twice: ${delivered}, which an at-least-once bus may do. Applied twice: ${applied}, which must be 0.`
  return [lossTable(journal), `<p>${escapeMarkup(twice)}</p>`, ...items].join('\n')
}

export function renderMoreFigures(journal: Journal): string {
  const { failback, splitBrain, staleReads, falseFailovers, wanBytes } = journal
  const split = figureOf(journal, 'splitBrain.count', splitBrain.count, (value) =>
    value === 0 ? '0 writes' : `${value} writes, ${figureOf(journal, 'splitBrain.ms', splitBrain.ms, formatMs).text}`,
  )
  const rows: readonly (readonly [string, Figure])[] = [
    ['longest time without an ack', longestGapOf(journal)],
    ['failback: longest time without an ack', failbackGapOf(journal)],
    ['failback: requests without success', figureOf(journal, 'failback.failed', failback.failed)],
    ['split brain', split],
    ['requests', requestsOf(journal)],
    ['stale reads', figureOf(journal, 'staleReads', staleReads)],
    ['false failovers', figureOf(journal, 'falseFailovers', falseFailovers)],
    ['carried by the WAN', figureOf(journal, 'wanBytes', wanBytes, (bytes) => `${(bytes / 1e6).toFixed(1)} MB`)],
  ]
  return table({
    caption: 'More figures',
    heads: ['figure', 'measured'],
    rows: rows.map(([name, { text, why }]) => [words(name), { ...known({ text, why }), isFigure: false }]),
  })
}
