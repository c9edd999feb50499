// The building blocks that the terminal, Markdown and HTML reports share. All text is plain; each renderer escapes it.
import type { Change } from '#schema/journal/client-library.ts'
import { sanitizeLine } from '#schema/names.ts'
import type { Journal } from '#schema/journal/journal.ts'
import type { RuleStatus } from '#schema/journal/rules.ts'
import { renderTable, splitTable, wrapLine } from '#util/text-table.ts'
import type { FormattedMetric } from '../format/format-metrics.ts'
import type { DiagnosisSummary } from './diagnosis.ts'

/** A labeled line of a report. */
export interface Fact {
  readonly label: string
  readonly text: string
  readonly level?: RuleStatus | 'error'
  readonly isCommand?: boolean | undefined
  /** A file in the drill's folder, which the text links to. */
  readonly file?: string
  readonly instructions?: Instructions
  /** A container's last log lines. */
  readonly lines?: readonly string[]
}

export const verdictLabels = {
  pass: 'PASS',
  warning: 'WARN',
  fail: 'FAIL',
  unknown: 'UNKNOWN',
  error: 'ERROR',
} as const
export type ShownVerdict = keyof typeof verdictLabels

/** The verdict as every report shows it. A map that passes but has weaknesses is shown as a warning. */
export function statusOf({ verdict, map }: Journal): Exclude<ShownVerdict, 'error'> {
  return verdict === 'pass' && map?.weaknesses.length ? 'warning' : verdict
}

/**
 * Matches the first letter of a clause that starts with a common English word, which is safe to capitalize. Any other
 * first word may be the name of a service, a request or a fault, and must keep its case.
 */
const ordinaryStart =
  /^(?=(?:the|a|its?|both|nothing|there|no|not|every|all|only|too|two|requests|reads|writes|clients|service|earlier|in|for|killing|calls|container|region|external|could) )./

export function toSentence(clause: string): string {
  const text = clause.replace(ordinaryStart, (letter) => letter.toUpperCase())
  return /[.?]$/.test(text) ? text : `${text}.`
}

/** The details of a change to a client library, which follow its text. */
export interface Instructions {
  readonly code: Change['code']
  /** Set if the user may be unable to change the app's code, so that a summary omits it. */
  readonly isPackaged: boolean
  readonly cautions: readonly string[]
  readonly docs: readonly string[]
}

export function introduceCode({ workaround, where }: NonNullable<Change['code']>): string {
  return workaround ? `As a workaround, paste this ${where}:` : `Paste this ${where}:`
}

export const serverHeading =
  'So that the server frees the locks of an abandoned session, run this once, with your role in place of "app":'

export const codeLines = (code: string): readonly string[] =>
  code.replaceAll('\t', '    ').split('\n').map(sanitizeLine)

/** A table cell. `href` is relative to the report, and only HTML shows it. */
export type Value =
  | string
  | number
  | FormattedMetric
  | { readonly status: RuleStatus; readonly text?: string }
  | { readonly text: string; readonly detail: string }
  | { readonly text: string; readonly href: string }

/** A table without rows is not rendered. */
export interface ReportTable {
  readonly title: string
  readonly note: string
  readonly columns: readonly string[]
  readonly rows: readonly (readonly Value[])[]
}

/** A section of a report. Its parts are rendered in this order, and a section without content is not rendered. */
export interface Section {
  /** The link target in HTML. */
  readonly id: string
  readonly title: string
  /** A list of sentences. Backticks enclose code. */
  readonly items?: readonly string[]
  readonly facts?: readonly Fact[]
  readonly diagnoses?: readonly DiagnosisSummary[]
  readonly tables?: readonly ReportTable[]
  /** Set if HTML shows the section on the first screen. */
  readonly isInSummary?: boolean | undefined
  /** Set if the section is too long for a terminal or a pull request, so that only HTML shows it. */
  readonly isAppendix?: boolean
}

export function textOf(value: Value): string {
  if (typeof value !== 'object') return String(value)
  if ('status' in value) return value.text ?? value.status
  return 'detail' in value ? `${value.text} (${value.detail})` : value.text
}

const hasDetail = (value: Value) => typeof value === 'object' && 'detail' in value

/**
 * Renders a table as indented plain text, after an empty line. Columns that do not fit in `width` continue in a second
 * table below, and the details of cells are listed at the end.
 */
export function tableLines({ title, note, columns, rows }: ReportTable, width = Infinity): readonly string[] {
  if (rows.length === 0) return []
  const cells = rows.map((row) => row.map((value) => (hasDetail(value) ? value.text : textOf(value))))
  const details = rows.flat().flatMap((value) => (hasDetail(value) ? `${value.text}: ${value.detail}` : []))
  const indent = 4
  const wrap = (line: string, hanging: number): readonly string[] =>
    line === '' ? [''] : wrapLine(' '.repeat(indent) + sanitizeLine(line), width, indent + hanging)
  const parts = splitTable([columns, ...cells], width - indent).map((part) => renderTable(part, columns.length))
  const secondColumn = Math.min(Math.max(...[columns, ...cells].map(([first = '']) => first.length)) + 2, width / 3)
  const lines = parts.join('\n\n').split('\n')
  return [
    '',
    `  ${title}`,
    ...wrap(note, 0),
    ...lines.flatMap((line) => wrap(line, Math.floor(secondColumn))),
    ...details.flatMap((line) => wrap(line, 2)),
  ]
}
