// HTML building blocks. Plain text is escaped here; `Cell.html` must already be escaped.
import type { ReportTable, Value } from './content.ts'
import { escapeMarkup, escapeProse } from './escape.ts'

/** A table cell. Numeric cells are right-aligned. */
interface Cell {
  readonly html: string
  readonly isNumeric?: boolean
}

export const marks: Readonly<Record<string, string>> = { pass: '✓', met: '✓', fail: '✕', missed: '✕', unknown: '?' }

/** Includes a symbol and text, so that the status does not depend on colour alone. */
function statusBadge(value: string): string {
  return `<span class="state ${escapeMarkup(value)}"><span aria-hidden="true">${marks[value] ?? ''}</span> ${escapeMarkup(value)}</span>`
}

/** The first cell of each row is its header. Without rows the result is empty, as that of the other tables is. */
export function renderResultTable({ note, columns, rows: values }: Omit<ReportTable, 'title'>): string {
  if (values.length === 0) return ''
  const rows = values.map((row) => row.map(cellOf))
  const kind = (column: number): string =>
    rows.every((row) => row[column]?.isNumeric === true) ? ' class="number"' : ''
  const head = columns.map((name, column) => `<th scope="col"${kind(column)}>${escapeMarkup(name)}</th>`).join('')
  const line = (row: readonly Cell[]): string =>
    row
      .map((cell, column) => {
        const shape = cell.isNumeric === true ? ' class="number"' : ''
        return column === 0
          ? `<th scope="row"${shape}>${cell.html}</th>`
          : `<td${shape} data-head="${escapeMarkup(columns[column] ?? '')}">${cell.html}</td>`
      })
      .join('')
  const body = rows.map((row) => `<tr>${line(row)}</tr>`).join('\n')
  // Scrollable regions must be focusable by keyboard.
  return `<div class="table" tabindex="0"><table class="stack"><caption>${escapeMarkup(note)}</caption><thead><tr>${head}</tr></thead><tbody>\n${body}\n</tbody></table></div>`
}

export function section(id: string, title: string, ...parts: readonly string[]): string {
  if (parts.every((part) => part === '')) return ''
  return `<section aria-labelledby="${id}"><h2 id="${id}">${escapeMarkup(title)}</h2>\n${parts.filter((part) => part !== '').join('\n')}\n</section>`
}

function cellOf(value: Value): Cell {
  if (typeof value === 'string') return { html: escapeProse(value) }
  if (typeof value === 'number') return { html: String(value), isNumeric: true }
  if ('status' in value) return { html: statusBadge(value.status) }
  if ('href' in value) return { html: `<a href="${escapeMarkup(value.href)}">${escapeMarkup(value.text)}</a>` }
  if ('detail' in value)
    return { html: `${escapeProse(value.text)} <small class="why">${escapeProse(value.detail)}</small>` }
  const { text, why } = value
  return { ...cellOf(why === null ? text : { text, detail: why }), isNumeric: true }
}

export function tableSection(id: string, content: ReportTable, ...more: readonly string[]): string {
  return section(id, content.title, renderResultTable(content), ...more)
}

export function collapsibleTable(content: ReportTable, isOpen = false): string {
  if (content.rows.length === 0) return ''
  return `<details${isOpen ? ' open' : ''}><summary>${escapeMarkup(content.title)}</summary>${renderResultTable(content)}</details>`
}

export function definitionList(pairs: readonly (readonly [string, string])[]): string {
  const items = pairs.map(([name, value]) => `<dt>${escapeMarkup(name)}</dt><dd>${escapeMarkup(value)}</dd>`)
  return `<dl class="facts">${items.join('')}</dl>`
}

const shownIds = 12
const maxIds = 500

/** Renders a list of IDs, collapsed above 12 entries and truncated at 500. Empty if there are none. */
export function idList(title: string, ids: readonly string[]): string {
  if (ids.length === 0) return ''
  const items = ids.slice(0, maxIds).map((id) => `<li><code>${escapeMarkup(id)}</code></li>`)
  const rest = ids.length > maxIds ? `<p class="soft">and ${ids.length - maxIds} more in journal.json</p>` : ''
  const list = `<ul class="ids">${items.join('')}</ul>${rest}`
  const heading = escapeMarkup(`${title}: ${ids.length}`)
  return ids.length <= shownIds
    ? `<h3>${heading}</h3>${list}`
    : `<details><summary>${heading}</summary>${list}</details>`
}
