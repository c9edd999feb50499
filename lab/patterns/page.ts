// patterns.html: the plot, the table and what each region uses, in one file that needs no other. Pure.
import { patterns } from '#protocol/patterns/patterns.ts'
import { distribution } from '#report/distribution.ts'
import { escapeMarkup } from '#report/escape.ts'
import { type Cell, facts, figure, section, table, words } from '#report/markup.ts'
import { style } from '#report/style.ts'
import { bytesText } from '#report/words.ts'
import { formatMs } from '#runbook/objectives.ts'
import { notInN } from '../bench/failover.ts'
import { costPerMonth, moneyText } from '../cost/cost.ts'
import type { PriceSheet } from '../cost/price-sheet.ts'
import { type Comparison, costOf, type PatternMeasured } from './comparison.ts'
import { type Point, scatter, scatterStyle, shortestMs } from './scatter.ts'
import { patternNotes, patternRows, patternTroubles, wallTimeText } from './table.ts'

/** The plot is drawn twice, since its text would shrink with it. */
const sizes = { broad: { width: 860, height: 400 }, slim: { width: 340, height: 320 } }
const ownStyle = `${scatterStyle}
.slim { display: none; max-width: 460px } td small { display: block } .notes { padding-left: 1.1rem; font-size: .88rem }
@media screen and (max-width: 820px) { .broad { display: none } .slim { display: block } }
@media screen and (max-width: 640px) { td small { display: inline } }`

function plot(measured: readonly PatternMeasured[], sheet: PriceSheet): string {
  const points = measured.flatMap((each): Point[] => {
    const rtoMs = distribution(each.runs.map(({ restoredMs }) => restoredMs))
    const cost = costOf(each, sheet)
    if (rtoMs === null || cost === null) return []
    return [{ label: each.pattern, level: patterns[each.pattern].level, cost: cost.world, rtoMs }]
  })
  const leftOut = measured.flatMap(({ pattern, runs }) => {
    if (points.every(({ label }) => label !== pattern)) return [`Not drawn: ${pattern}, whose cost or RTO is unknown.`]
    const notIn = notInN(runs, 'restoredMs')
    return notIn === '' ? [] : [`Not in the point of ${pattern}: ${notIn}.`]
  })
  const caption = [
    'A point is the median of the drills; its whisker reaches from the shortest to the longest. L1 to L4 are the DR levels.',
    ...(points.some(({ rtoMs }) => rtoMs.min < shortestMs)
      ? [`What is shorter is drawn at ${formatMs(shortestMs)}.`]
      : []),
    ...leftOut,
  ]
  const drawn = Object.entries(points.length === 0 ? {} : sizes).map(
    ([name, size]) => `<div class="${name}">${scatter(points, sheet.currency, size)}</div>`,
  )
  return `<figure>${drawn.join('')}<figcaption>${escapeMarkup(caption.join(' '))}</figcaption></figure>`
}

function figuresTable(measured: readonly PatternMeasured[], sheet: PriceSheet): string {
  const cell = ([first = '', ...rest]: readonly string[]): Cell => ({
    html: [escapeMarkup(first), ...rest.map((each) => `<small>${escapeMarkup(each)}</small>`)].join(' '),
    isFigure: true,
  })
  return table({
    caption: 'The same region loss under every pattern.',
    heads: ['figure', ...measured.map(({ pattern }) => pattern)],
    rows: patternRows(measured, sheet).map(([title, cells]) => [words(title), ...cells.map(cell)]),
  })
}

function useTable(measured: readonly PatternMeasured[], sheet: PriceSheet): string {
  const rows = measured.flatMap(({ pattern, use }) =>
    ('regions' in use ? use.regions : []).map((each) => [
      words(`${pattern}, ${each.region}${each.isHome ? ' (home)' : ''}`),
      figure(`${each.processorSecondsPerHour.toFixed(0)} s/h`),
      figure(bytesText(each.memoryBytes)),
      figure(`${bytesText(each.toRegionsBytesPerHour)}/h`),
      figure(`${bytesText(each.toClientsBytesPerHour)}/h`),
      figure(bytesText(each.diskBytes)),
      figure(bytesText(each.objectBytes)),
      figure(moneyText(costPerMonth([each], sheet), sheet)),
      words(each.unaskedDisks.join(', ') || '-'),
    ]),
  )
  return table({
    caption: 'In steady state under the load of the drill, before the first drill.',
    heads: [
      'region',
      'processors',
      'memory',
      'to regions',
      'to clients',
      'disks',
      'objects',
      'per month',
      'disks not asked',
    ],
    rows,
  })
}

export function patternsHtml(comparison: Comparison, sheet: PriceSheet): string {
  const measured = comparison.patterns
  const title = 'What each pattern costs, and how fast it comes back'
  const notes = patternNotes(measured, sheet).map((each) => `<li>${escapeMarkup(each)}</li>`)
  const troubles = patternTroubles(measured).map((each) => `<p class="alert">${escapeMarkup(each)}</p>`)
  const prices = Object.entries(sheet.prices).map(([name, price]) => [name, `${price} ${sheet.currency}`] as const)
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1"><title>${title}</title><style>${style}${ownStyle}</style></head>
<body><main><h1>${title}</h1>
<p class="meta"><span>${escapeMarkup(comparison.startedAt)}</span><span>took ${wallTimeText(comparison)}</span></p>
${section('plot', 'Cost against RTO', plot(measured, sheet))}
${section('figures', 'Figures', figuresTable(measured, sheet), `<ul class="notes soft">${notes.join('')}</ul>`, ...troubles)}
${section('use', 'What each region uses', useTable(measured, sheet))}
${section('prices', 'Prices', facts([['source', sheet.source], ['date', sheet.date], ...prices]))}
</main></body></html>
`
}
