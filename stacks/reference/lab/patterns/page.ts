// Renders patterns.html, a self-contained page with the plot, the results table and each region's resource usage.
import { comparisonPage } from '#harness/report/compare.ts'
import { distribution } from '#harness/report/distribution.ts'
import { escapeMarkup } from '#harness/report/escape.ts'
import { type Cell, definitionList, numberCell, section, table, textCell } from '#harness/report/markup.ts'
import { formatBytes } from '#harness/report/format.ts'
import { formatMs } from '#harness/runbook/objectives.ts'
import { describeExcludedRuns } from '#harness/lab/bench/failover.ts'
import { costPerMonth, formatMoney } from '../cost/cost.ts'
import type { PriceSheet } from '../cost/price-sheet.ts'
import { compared } from './compared.ts'
import { type Comparison, costOf, type PatternMeasurement } from './comparison.ts'
import { renderScatterPlot, scatterStyle } from '#harness/report/scatter.ts'
import { patternNotes, patternRows, patternSummary, patternProblems, wallTimeText } from './table.ts'

/** The plot is rendered at two sizes, because scaling one down would make its text unreadable. */
const sizes = { broad: { width: 860, height: 400 }, slim: { width: 340, height: 320 } }
const minPlottedMs = 100
const ownStyle = `${scatterStyle}
.slim { display: none; max-width: 460px } td small { display: block } .notes { padding-left: 1.1rem; font-size: .88rem }
@media screen and (max-width: 820px) { .broad { display: none } .slim { display: block } }
@media screen and (max-width: 640px) { td small { display: inline } }`

function plot(measured: readonly PatternMeasurement[], sheet: PriceSheet): string {
  const points = measured.flatMap((each) => {
    const rtoMs = distribution(each.runs.map(({ restoredMs }) => restoredMs))
    const cost = costOf(each, sheet)
    if (rtoMs === null || cost === null) return []
    return [
      { name: each.pattern, label: `L${compared[each.pattern].level} ${each.pattern}`, value: cost.world, ms: rtoMs },
    ]
  })
  const leftOut = measured.flatMap(({ pattern, runs }) => {
    if (points.every(({ name }) => name !== pattern)) return [`Not plotted: ${pattern}, whose cost or RTO is unknown.`]
    const notIn = describeExcludedRuns(runs, 'restoredMs')
    return notIn === '' ? [] : [`Excluded from the point for ${pattern}: ${notIn}.`]
  })
  const caption = [
    'Each point is the median RTO, with a whisker from the minimum to the maximum. L1 to L4 are the DR levels.',
    ...(points.some(({ ms }) => ms.min < minPlottedMs)
      ? [`Times below ${formatMs(minPlottedMs)} are plotted at that value.`]
      : []),
    ...leftOut,
  ]
  const axes = { xTitle: 'RTO, restored', yTitle: `${sheet.currency} per month`, minMs: minPlottedMs }
  const charts = Object.entries(points.length === 0 ? {} : sizes).map(
    ([name, size]) => `<div class="${name}">${renderScatterPlot(points, axes, size)}</div>`,
  )
  return `<figure>${charts.join('')}<figcaption>${escapeMarkup(caption.join(' '))}</figcaption></figure>`
}

function resultsTable(measured: readonly PatternMeasurement[], sheet: PriceSheet): string {
  const cell = ([first = '', ...rest]: readonly string[]): Cell => ({
    html: [escapeMarkup(first), ...rest.map((each) => `<small>${escapeMarkup(each)}</small>`)].join(' '),
    isNumeric: true,
  })
  return table({
    caption: 'The same region loss under every pattern.',
    heads: ['metric', ...measured.map(({ pattern }) => pattern)],
    rows: patternRows(measured, sheet).map(([title, cells]) => [textCell(title), ...cells.map(cell)]),
  })
}

function usageTable(measured: readonly PatternMeasurement[], sheet: PriceSheet): string {
  const rows = measured.flatMap(({ pattern, use }) =>
    ('regions' in use ? use.regions : []).map((each) => [
      textCell(`${pattern}, ${each.region}${each.isHome ? ' (home)' : ''}`),
      numberCell(`${each.processorSecondsPerHour.toFixed(0)} s/h`),
      numberCell(formatBytes(each.memoryBytes)),
      numberCell(`${formatBytes(each.toRegionsBytesPerHour)}/h`),
      numberCell(`${formatBytes(each.toClientsBytesPerHour)}/h`),
      numberCell(formatBytes(each.diskBytes)),
      numberCell(formatBytes(each.objectBytes)),
      numberCell(formatMoney(costPerMonth([each], sheet), sheet)),
      textCell(each.unaskedDisks.join(', ') || '-'),
    ]),
  )
  return table({
    caption: 'Measured in steady state under load, before the first drill.',
    heads: [
      'region',
      'CPU',
      'memory',
      'to regions',
      'to clients',
      'disks',
      'objects',
      'per month',
      'disks not measured',
    ],
    rows,
  })
}

export function patternsHtml(comparison: Comparison, sheet: PriceSheet): string {
  const measured = comparison.patterns
  const notes = patternNotes(measured, sheet).map((each) => `<li>${escapeMarkup(each)}</li>`)
  const list = `<ul class="notes soft">${notes.join('')}</ul>`
  const troubles = patternProblems(measured).map((each) => `<p class="alert">${escapeMarkup(each)}</p>`)
  const prices = Object.entries(sheet.prices).map(([name, price]) => [name, `${price} ${sheet.currency}`] as const)
  const { ratios, withinNoise } = patternSummary(measured, sheet)
  const noise = withinNoise.map((each) => `<p>${escapeMarkup(each)}</p>`)
  const parts = [
    `<p class="meta"><span>${escapeMarkup(comparison.startedAt)}</span><span>took ${wallTimeText(comparison)}</span></p>`,
    section('ratios', 'Cost relative to the cheapest pattern', definitionList(ratios), ...noise),
    section('plot', 'Cost against RTO', plot(measured, sheet)),
    section('results', 'Results', resultsTable(measured, sheet), list, ...troubles),
    section('use', 'Resource usage by region', usageTable(measured, sheet)),
    section('prices', 'Prices', definitionList([['source', sheet.source], ['date', sheet.date], ...prices])),
  ]
  return comparisonPage('Cost and recovery time by pattern', parts, ownStyle)
}
