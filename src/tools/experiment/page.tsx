// Renders an experiment as an HTML page. Its links are relative to the folder of the drills.
import { distribution } from '#harness/report/distribution.ts'
import type { ComponentChild } from 'preact'
import { foldView, tableView } from '#harness/report/ui/blocks.tsx'
import { renderDocument } from '#harness/report/ui/document.tsx'
import { plotView } from '#harness/report/ui/plot.tsx'
import { curvesView } from '#harness/report/ui/recovery-curves.tsx'
import { measurementOf } from './conclusions.ts'
import { contentOf, type DotPlot, rowsOf } from './content.ts'
import { medianOf, valueOf } from './measurement.ts'
import { metrics } from './metrics.ts'
import type { Result } from './result.ts'

const paragraph = (text: string): ComponentChild => <p>{text}</p>
const reportHref = (drill: string): string => `${encodeURIComponent(drill)}/report.html`

function renderDots(plot: DotPlot): ComponentChild {
  const at = (position: number): string => `${(100 * position).toFixed(1)}%`
  const rows = plot.rows.map(({ name, dots, median }) => {
    const marks = dots.map(({ position, isOpen, label, drill }) => {
      const dot = (
        <circle cx={at(position)} cy={12} r={6} class={isOpen ? 'open' : ''}>
          <title>{label}</title>
        </circle>
      )
      return drill === undefined ? (
        dot
      ) : (
        <a href={reportHref(drill)} aria-label={label}>
          {dot}
        </a>
      )
    })
    const line = median !== undefined && <line x1={at(median)} x2={at(median)} y2={24} />
    return (
      <div>
        {name}
        <svg role="group">
          {line}
          {marks}
        </svg>
      </div>
    )
  })
  const caption = `${plot.caption}. The line is the median, and a ring is a lower bound.`
  return (
    <figure class="dots">
      <figcaption>{caption}</figcaption>
      {rows}
    </figure>
  )
}

function renderScatter(result: Result): ComponentChild {
  if (result.scatter === undefined) return null
  const { x, y } = result.scatter
  const isRatio = metrics[y]!.unit === 'ratio'
  const lines = rowsOf(result, result.tables[0]!).flatMap(({ variant, runs }) => {
    const times = runs.map((run) => measurementOf(run, x))
    const median = medianOf(runs.map((run) => measurementOf(run, y)))
    if (median === undefined || times.some(({ status }) => status !== 'measured')) return []
    // A logarithmic axis has no zero.
    const seconds = distribution(times.map((time) => Math.max(1, valueOf(time)) / 1000))!
    const value = valueOf(median) * (isRatio ? 100 : 1)
    const points = [...new Set([seconds.min, seconds.median, seconds.max])].map((atS) => [atS, value] as const)
    return { label: variant, points, markedX: seconds.median }
  })
  const axes = `${metrics[y]!.title}${isRatio ? ' (%)' : ''} against ${metrics[x]!.title} (log scale)`
  const title = `${axes}: medians, with the range of the runs. A variant is omitted if one of its times was not measured.`
  return plotView({ title, lines, isLogX: true, height: 360 })
}

function listRuns({ series }: Result): ComponentChild {
  const rows = series.flatMap(({ variant, runs }) =>
    runs.map(({ verdict, seed = '', drill }) => [
      variant,
      verdict,
      seed,
      drill ? { text: drill, href: reportHref(drill) } : '',
    ]),
  )
  return tableView({
    title: 'Runs',
    note: 'The report of each drill.',
    columns: ['variant', 'verdict', 'seed', 'report'],
    rows,
  })
}

export function renderPage(result: Result): string {
  const { heading, lead, sections, notes } = contentOf(result)
  const parts = sections.map(({ table, plot, curves, conclusions }, index) => {
    const content = [
      tableView(table),
      plot && renderDots(plot),
      conclusions.map(paragraph),
      curvesView('First run', curves),
    ]
    return table.rows.length > 0 && foldView(`table-${index}`, table.title, content, true)
  })
  return renderDocument(
    heading,
    <h1>{heading}</h1>,
    lead.map(paragraph),
    renderScatter(result),
    parts,
    foldView('notes', 'Notes', notes.map(paragraph), true),
    foldView('runs', 'Runs', listRuns(result)),
  )
}
