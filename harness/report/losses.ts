// Report sections on data loss and the secondary metrics.
import type { Journal } from '#protocol/journal.ts'
import { formatLossWindow, formatMs } from '#harness/runbook/objectives.ts'
import {
  lostIds,
  notApplicable,
  storeLosses,
  formatFailbackGap,
  formatMetric,
  formatLongestGap,
  formatRequestCounts,
  type FormattedMetric,
} from './format-metrics.ts'
import { numberCell, idList, metricCell, table, textCell } from './markup.ts'
import { clockOf } from './clock.ts'
import type { ReportInput } from './report-input.ts'

function lossTable({ journal, additions }: ReportInput): string {
  return table({
    caption:
      'Acknowledged writes that the final reads did not find. The window runs from the oldest lost ack to the next fault or command, or to the newest lost ack if that is later. Its range extends to the neighboring writes that were not lost.',
    heads: ['store', 'data checked', 'lost', 'window'],
    rows: storeLosses(journal).map(({ name: store, ...loss }) => [
      textCell(store),
      textCell(additions.losses?.checked[store] ?? 'acknowledged writes'),
      metricCell(formatMetric(journal, `rpo.${store}.lostCount`, loss.lostCount)),
      metricCell(formatMetric(journal, `rpo.${store}.windowMs`, loss.windowMs, () => formatLossWindow(loss))),
    ]),
  })
}

const maxLostWrites = 500

function lostWriteList({ journal, lostWrites }: ReportInput): string {
  const keys = lostIds(journal)
  if (keys.length === 0) return ''
  const { zero, secondsOf } = clockOf(journal)
  const rows = keys.slice(0, maxLostWrites).map((key) => {
    const write = lostWrites.get(key)
    const ack = write === undefined ? '' : formatMs(secondsOf(write.doneNs) * 1000)
    return [...[key, write?.area ?? '', write?.node ?? 'not reported'].map(textCell), numberCell(ack)]
  })
  const rest = keys.length > rows.length ? ` The other ${keys.length - rows.length} are in journal.json.` : ''
  const list = table({
    caption: `Times are from ${zero}.${rest}`,
    heads: ['key', 'area', 'node', 'acknowledged'],
    rows,
  })
  return `<details${keys.length <= 12 ? ' open' : ''}><summary>Lost writes: ${keys.length}</summary>${list}</details>`
}

export function renderLosses(input: ReportInput): readonly string[] {
  const { refusedButPresent } = input.journal
  return [
    lossTable(input),
    input.additions.losses?.html ?? lostWriteList(input),
    refusedButPresent.length === 0 ? '' : idList('Writes that were rejected but applied', refusedButPresent),
  ]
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
    rows: rows
      .filter(([, metric]) => metric !== notApplicable)
      .map(([name, { text, why }]) => [textCell(name), { ...metricCell({ text, why }), isNumeric: false }]),
  })
}
