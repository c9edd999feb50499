// HTML building blocks. Plain text is escaped here; `Cell.html` must already be escaped.
import { escapeMarkup, escapeProse } from './escape.ts'
import type { FormattedMetric } from './format-metrics.ts'

/** A table cell. Numeric cells are right-aligned. */
export interface Cell {
  readonly html: string
  readonly isNumeric?: boolean
}

export interface Table {
  readonly caption: string
  readonly heads: readonly string[]
  /** The first cell of each row is its header. */
  readonly rows: readonly (readonly Cell[])[]
}

export function textCell(text: string): Cell {
  return { html: escapeProse(text) }
}

export function numberCell(text: string): Cell {
  return { html: escapeMarkup(text), isNumeric: true }
}

/** Shows the reason next to an unknown value. */
export function metricCell({ text, why }: FormattedMetric): Cell {
  if (why === null) return { html: escapeProse(text), isNumeric: true }
  return { html: `${escapeMarkup(text)} <small class="why">${escapeProse(why)}</small>`, isNumeric: true }
}

const marks: Readonly<Record<string, string>> = { pass: '✓', met: '✓', fail: '✕', missed: '✕', unknown: '?' }

/** Includes a symbol and text, so that the status does not depend on colour alone. */
export function statusBadge(value: string): string {
  return `<span class="state ${escapeMarkup(value)}"><span aria-hidden="true">${marks[value] ?? ''}</span> ${escapeMarkup(value)}</span>`
}

export function table({ caption, heads, rows }: Table): string {
  const kind = (column: number): string =>
    rows.length > 0 && rows.every((row) => row[column]?.isNumeric === true) ? ' class="number"' : ''
  const head = heads.map((each, column) => `<th scope="col"${kind(column)}>${escapeMarkup(each)}</th>`).join('')
  const line = (row: readonly Cell[]): string =>
    row
      .map((cell, column) => {
        const shape = cell.isNumeric === true ? ' class="number"' : ''
        return column === 0
          ? `<th scope="row"${shape}>${cell.html}</th>`
          : `<td${shape} data-head="${escapeMarkup(heads[column] ?? '')}">${cell.html}</td>`
      })
      .join('')
  const body = rows.map((row) => `<tr>${line(row)}</tr>`).join('\n')
  const label = escapeMarkup(caption)
  // Scrollable regions must be focusable by keyboard.
  return `<div class="table" tabindex="0"><table class="stack"><caption>${label}</caption><thead><tr>${head}</tr></thead><tbody>\n${body}\n</tbody></table></div>`
}

export function section(id: string, title: string, ...parts: readonly string[]): string {
  if (parts.every((part) => part === '')) return ''
  return `<section aria-labelledby="${id}"><h2 id="${id}">${escapeMarkup(title)}</h2>\n${parts.filter((part) => part !== '').join('\n')}\n</section>`
}

export function definitionList(pairs: readonly (readonly [string, string])[]): string {
  const items = pairs.map(([name, value]) => `<dt>${escapeMarkup(name)}</dt><dd>${escapeMarkup(value)}</dd>`)
  return `<dl class="facts">${items.join('')}</dl>`
}

const shownIds = 12
const maxIds = 500

/** Renders a list of IDs, collapsed above 12 entries and truncated at 500. */
export function idList(title: string, ids: readonly string[]): string {
  const items = ids.slice(0, maxIds).map((id) => `<li><code>${escapeMarkup(id)}</code></li>`)
  const rest = ids.length > maxIds ? `<p class="soft">and ${ids.length - maxIds} more in journal.json</p>` : ''
  const list = `<ul class="ids">${items.join('')}</ul>${rest}`
  const heading = escapeMarkup(`${title}: ${ids.length}`)
  return ids.length <= shownIds
    ? `<h3>${heading}</h3>${list}`
    : `<details><summary>${heading}</summary>${list}</details>`
}
