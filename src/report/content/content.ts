// Helpers for the building blocks of the reports.
import type { Change } from '#schema/journal/client-library.ts'
import { sanitizeLine } from '#schema/names.ts'
import { renderTable, splitTable, wrapLine } from '#util/text-table.ts'
import type { ReportTable, Value } from '#extensions/report-blocks.ts'

export type { Fact, Instructions, ReportTable, Section, Value } from '#extensions/report-blocks.ts'

export const verdictLabels = {
  pass: 'PASS',
  warning: 'WARN',
  fail: 'FAIL',
  unknown: 'UNKNOWN',
  error: 'ERROR',
} as const
export type ShownVerdict = keyof typeof verdictLabels

/**
 * Matches the first letter of a clause that starts with a common English word, which is safe to capitalize. Any other
 * first word may be the name of a service, a request or a fault, and must keep its case.
 */
const ordinaryStart =
  /^(?=(?:the|a|its?|both|nothing|there|no|not|every|all|only|too|two|operations|requests|reads|writes|clients|service|earlier|in|for|killing|calls|container|region|external|could) )./

export function toSentence(clause: string): string {
  const text = clause.replace(ordinaryStart, (letter) => letter.toUpperCase())
  return /[.?]$/.test(text) ? text : `${text}.`
}

export function introduceCode({ workaround, where }: NonNullable<Change['code']>): string {
  return workaround ? `As a workaround, paste this ${where}:` : `Paste this ${where}:`
}

export const serverHeading =
  'So that the server frees the locks of an abandoned session, run this once, with your role in place of "app":'

export const codeLines = (code: string): readonly string[] =>
  code.replaceAll('\t', '    ').split('\n').map(sanitizeLine)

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
