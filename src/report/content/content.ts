// The building blocks that the terminal, Markdown and HTML reports share. All text is plain; each renderer escapes it.
import type { Instructions } from '#schema/journal/client-library.ts'
import { sanitizeLine } from '#schema/names.ts'
import type { RuleStatus } from '#schema/journal/rules.ts'
import { renderTable, splitTable } from '#util/text-table.ts'
import type { FormattedMetric } from '../format/format-metrics.ts'
import { truncate } from '../format/format.ts'
import type { DiagnosisSummary } from './diagnosis.ts'

/** A labeled line of a report. */
export interface Fact {
  readonly label: string
  readonly text: string
  readonly level?: RuleStatus | 'error'
  readonly isCommand?: boolean
  /** A file in the drill's folder, which the text links to. */
  readonly file?: string
  readonly instructions?: Instructions
  /** A container's last log lines. */
  readonly lines?: readonly string[]
}

export const serverHeading = 'Run this once on the database, with the name of your own role in place of "app":'

export const codeLines = (code: string): readonly string[] =>
  code.replaceAll('\t', '    ').split('\n').map(sanitizeLine)

/** A table cell. `href` is relative to the report, and only HTML shows it. */
export type Value =
  | string
  | number
  | FormattedMetric
  | { readonly status: RuleStatus }
  | { readonly text: string; readonly detail: string }
  | { readonly text: string; readonly href: string }

/** A table without rows is not rendered. */
export interface ReportTable {
  readonly title: string
  readonly note: string
  readonly columns: readonly string[]
  readonly rows: readonly (readonly Value[])[]
}

/** Its parts are rendered in this order. A section without content is not rendered. */
export interface Section {
  /** The link target in HTML. */
  readonly id: string
  readonly title: string
  readonly facts?: readonly Fact[]
  readonly diagnoses?: readonly DiagnosisSummary[]
  readonly tables?: readonly ReportTable[]
  /** HTML shows it on the first screen. */
  readonly isInSummary?: boolean | undefined
  /** Too long for a terminal or a pull request, so only HTML shows it. */
  readonly isAppendix?: boolean
}

export function textOf(value: Value, maxLength = Infinity): string {
  if (typeof value !== 'object') return String(value)
  if ('status' in value) return value.status
  return 'detail' in value ? `${truncate(value.text, maxLength)} (${truncate(value.detail, maxLength)})` : value.text
}

const maxTitleLength = 40

/** Renders a table as indented plain text, after an empty line. Columns beyond `width` continue below it. */
export function tableLines({ title, note, columns, rows }: ReportTable, width = Infinity): readonly string[] {
  if (rows.length === 0) return []
  const cells = rows.map((row) => row.map((value) => textOf(value, maxTitleLength)))
  const indent = '    '
  const parts = splitTable([columns, ...cells], width - indent.length).map((part) => renderTable(part, columns.length))
  const lines = parts.join('\n\n').split('\n')
  return ['', `  ${title}`, ...[note, ...lines].map((line) => line && indent + line)]
}
