// Renders an experiment as an HTML page without scripts. Its links are relative to the folder of the drills.
import { renderCurveChart } from '#harness/report/curve-chart.ts'
import { distribution } from '#harness/report/distribution.ts'
import { escapeMarkup } from '#harness/report/escape.ts'
import { collapsibleTable, section, tableSection } from '#harness/report/markup.ts'
import { renderScatterPlot, scatterStyle } from '#harness/report/scatter.ts'
import { style } from '#harness/report/style.ts'
import { measurementOf } from './conclusions.ts'
import { contentOf, type DotPlot, rowsOf } from './content.ts'
import { medianOf, valueOf } from './measurement.ts'
import { metrics } from './metrics.ts'
import type { Result } from './result.ts'

const plotStyle = `
.dots .row { margin: .35rem 0; grid-template-columns: min(16rem, 35%) minmax(0, 1fr); align-items: center }
.dots .name { overflow-wrap: anywhere; line-height: 1.2 }
.dots svg { width: 97%; height: 24px; overflow: visible; border-left: 1px solid; border-bottom: 1px dotted }
.dot { fill: var(--blue); fill-opacity: .55 } .dot.open { fill: transparent; stroke: var(--bad); stroke-width: 2 }
.median { stroke: var(--ink); stroke-width: 2 } .scatter { min-width: 700px }`

const paragraph = (text: string): string => `<p>${escapeMarkup(text)}</p>`
const reportHref = (drill: string): string => `${encodeURIComponent(drill)}/report.html`

function renderDots(plot: DotPlot | undefined): string {
  if (plot === undefined) return ''
  const at = (position: number): string => `${(100 * position).toFixed(1)}%`
  const rows = plot.rows.map(({ name, dots, median }) => {
    const marks = dots.map(({ position, isOpen, label, drill }) => {
      const dot = `<circle cx="${at(position)}" cy="12" r="6" class="dot${isOpen ? ' open' : ''}"><title>${escapeMarkup(label)}</title></circle>`
      return drill === undefined ? dot : `<a href="${reportHref(drill)}" aria-label="${escapeMarkup(label)}">${dot}</a>`
    })
    if (median !== undefined) marks.unshift(`<line class="median" x1="${at(median)}" x2="${at(median)}" y2="24"/>`)
    return `<div class="row"><div class="name">${escapeMarkup(name)}</div><svg role="group">${marks.join('')}</svg></div>`
  })
  return `<figure class="dots"><figcaption>${escapeMarkup(plot.caption)}. The line is the median, and a ring is a lower bound.</figcaption>${rows.join('\n')}</figure>`
}

function renderScatter(result: Result): string {
  if (result.scatter === undefined) return ''
  const { x, y } = result.scatter
  const isRatio = metrics[y]!.unit === 'ratio'
  const points = rowsOf(result, result.tables[0]!).flatMap(({ variant, runs }) => {
    const times = runs.map((run) => measurementOf(run, x))
    const median = medianOf(runs.map((run) => measurementOf(run, y)))
    if (median === undefined || times.some(({ status }) => status !== 'measured')) return []
    return { label: variant, ms: distribution(times.map(valueOf))!, value: valueOf(median) * (isRatio ? 100 : 1) }
  })
  if (points.length === 0) return ''
  const axes = { xTitle: metrics[x]!.title, yTitle: `${metrics[y]!.title}${isRatio ? ' (%)' : ''}`, minMs: 1 }
  const caption = 'Medians, with the range of the runs. A variant is omitted if one of its times was not measured.'
  return `<figure><div class="table" tabindex="0">${renderScatterPlot(points, axes)}</div><figcaption>${caption}</figcaption></figure>`
}

function listRuns({ series }: Result): string {
  const rows = series.flatMap(({ variant, runs }) =>
    runs.map(({ verdict, seed = '', drill }) => [
      variant,
      verdict,
      seed,
      drill ? { text: drill, href: reportHref(drill) } : '',
    ]),
  )
  return collapsibleTable({
    title: 'Runs',
    note: 'The report of each drill.',
    columns: ['variant', 'verdict', 'seed', 'report'],
    rows,
  })
}

export function renderPage(result: Result): string {
  const { heading, lead, sections, notes } = contentOf(result)
  const parts = sections.map(({ table, plot, curves, conclusions }, index) =>
    tableSection(
      `table-${index}`,
      table,
      renderDots(plot),
      ...conclusions.map(paragraph),
      renderCurveChart('First run', curves),
    ),
  )
  const list = `<ul>${notes.map((note) => `<li>${escapeMarkup(note)}</li>`).join('')}</ul>`
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1"><title>${escapeMarkup(heading)}</title><style>${style}${scatterStyle}${plotStyle}</style></head>
<body><main><h1>${escapeMarkup(heading)}</h1>
${[...lead.map(paragraph), renderScatter(result), ...parts, section('notes', 'Notes', list, listRuns(result))].join('\n')}
</main></body></html>
`
}
