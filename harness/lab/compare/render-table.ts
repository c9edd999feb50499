// Renders a comparison table for the terminal and as an HTML page. Caveats become numbered footnotes.
import { sanitizeLine } from '#protocol/names.ts'
import { comparisonPage } from '#harness/report/compare.ts'
import { renderCurveChart } from '#harness/report/curve-chart.ts'
import { renderTable } from '#harness/report/distribution.ts'
import { escapeMarkup } from '#harness/report/escape.ts'
import { type Cell, section, table as htmlTable, textCell } from '#harness/report/markup.ts'
import { renderScatterPlot, scatterStyle } from '#harness/report/scatter.ts'
import { formatMs } from '#harness/runbook/objectives.ts'
import { reportHref } from './render.ts'
import { hasRow, type RowResult, type Table } from './table.ts'

function layOut(table: Table, rows: readonly RowResult[]) {
  const reasons: string[] = []
  const mark = (why: string | null): string =>
    why === null ? '' : ` [${reasons.indexOf(why) + 1 || reasons.push(why)}]`
  const filled = table.sections
    .map((each) => ({ ...each, own: rows.filter(({ name }) => hasRow(each, name)) }))
    .filter(({ own }) => own.length > 0)
  const sections = filled.map(({ title, columns, own }) => ({
    title,
    heads: ['row', ...columns.map(({ head }) => head)],
    lines: own.map(({ name, cells }) => ({
      name,
      cells: columns.map(({ key }) => cells[key]!).map((cell) => ({ ...cell, text: cell.text + mark(cell.why) })),
    })),
  }))
  const notes = [...new Set(rows.flatMap((row) => row.notes))].sort().map((note) => {
    const names = rows.filter((row) => row.notes.includes(note)).map(({ name }) => name)
    return `${note} (${names.length === rows.length ? 'all rows' : names.join(', ')})`
  })
  return { sections, notes: [...reasons.map((why, index) => `[${index + 1}] ${why}`), ...notes] }
}

/** Fits 120 columns. */
export function renderTableText(table: Table, rows: readonly RowResult[]): string {
  const { sections, notes } = layOut(table, rows)
  const blocks = sections.map(({ title, heads, lines }) => {
    const body = lines.map(({ name, cells }) => [name, ...cells.map(({ text }) => text)])
    return `${title}\n${renderTable([heads, ...body])}`
  })
  const wrapped = notes.map((note) =>
    sanitizeLine(note)
      .match(/\S.{0,115}(?=\s|$)|\S{116}/g)
      ?.join('\n    '),
  )
  return [...blocks, wrapped.join('\n')].join('\n\n')
}

function renderPlot({ plot }: Table, rows: readonly RowResult[]): string {
  const points = rows.flatMap(({ name, cells }) => {
    const point = plot?.point(cells)
    return point ? { ...point, name, label: `${name}, ${formatMs(point.ms.median)}` } : []
  })
  if (plot === undefined || points.length === 0) return ''
  const absent = rows.map(({ name }) => name).filter((name) => points.every((point) => point.name !== name))
  const caption = plot.caption + (absent.length === 0 ? '' : ` Unknown and not plotted: ${absent.join(', ')}.`)
  const svg = renderScatterPlot(points, plot, { width: 860, height: 400 })
  return `<figure><div class="table" tabindex="0">${svg}</div><figcaption>${escapeMarkup(caption)}</figcaption></figure>`
}

/** @param folder the folder of the page, which its links are relative to */
export function renderTableHtml(table: Table, rows: readonly RowResult[], folder: string): string {
  const { sections, notes } = layOut(table, rows)
  const linked = ({ text, why, report }: RowResult['cells'][string]): Cell => ({
    html: `<a${report === null ? '' : ` href="${reportHref(folder, report)}"`} title="${escapeMarkup(why ?? '')}">${escapeMarkup(text)}</a>`,
    isNumeric: true,
  })
  const tables = sections.map(({ title, heads, lines }) => {
    const body = lines.map(({ name, cells }) => [textCell(name), ...cells.map(linked)])
    const curves = lines.flatMap(({ cells }) => cells.flatMap(({ recovery }) => recovery ?? []))
    return htmlTable({ caption: title, heads, rows: body }) + renderCurveChart(title, curves)
  })
  const list = section('notes', 'Notes', `<ul>${notes.map((note) => `<li>${escapeMarkup(note)}</li>`).join('')}</ul>`)
  const style = `${scatterStyle} .scatter { min-width: 700px }`
  return comparisonPage(`Comparison of ${table.name}`, [renderPlot(table, rows), ...tables, list], style)
}
