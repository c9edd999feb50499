// Aligns rows of text for the terminal.
import { stripVTControlCharacters } from 'node:util'
import { sanitizeLine } from '#schema/names.ts'

/** Pads the cells so that the first `leftColumns` are left-aligned and the others right-aligned. */
export function alignColumns(rows: readonly (readonly string[])[], leftColumns = Infinity): readonly string[] {
  const widths = (rows[0] ?? []).map((_, column) => Math.max(...rows.map((row) => (row[column] ?? '').length)))
  const pad = (cell: string, column: number): string =>
    column < leftColumns ? cell.padEnd(widths[column] ?? 0) : cell.padStart(widths[column] ?? 0)
  return rows.map((row) => row.map(pad).join('  ').trimEnd())
}

export function renderTable(rows: readonly (readonly string[])[], leftColumns = 1): string {
  return alignColumns(rows, leftColumns).map(sanitizeLine).join('\n')
}

/** Divides a table into parts of at most `width` characters. Each has the first column and at least one other. */
export function splitTable(rows: readonly (readonly string[])[], width: number): readonly (typeof rows)[] {
  const total = rows[0]?.length ?? 0
  const head = (count: number) => rows.map((row) => row.slice(0, count))
  let count = total
  while (count > 2 && alignColumns(head(count)).some((line) => line.length > width)) count -= 1
  if (count === total) return [rows]
  const rest = rows.map((row) => row.toSpliced(1, count - 1))
  return [head(count), ...splitTable(rest, width)]
}

/**
 * Matches a command with options. It is never wrapped across lines, because a user might paste and run only a part of
 * it.
 */
const command = /(?:\S+=\S+ )?\S*(?:firedrill|docker) (?=(?:[^\s;,]+ ){0,3}--)(?:(?!;|[.,] ).)*\S*/
/**
 * Matches a firedrill command without options, which has at most three arguments. It must follow "run" or a path,
 * because "firedrill" alone may be the subject of a sentence.
 */
const shortCommand = /(?:(?<=[Rr]un )|\S*\/)firedrill(?: [^\s;,]+){1,3}\S*/
const code = /[^\s`]*`[^`]+`\S*/
const shortRemark = /[^\s(]*\([^()]{1,30}\)\S*/
/**
 * Matches text that must stay on the same line as the preceding word: a unit after its number, and `::`, which would be
 * a CI command at the start of a line.
 */
const attached = / +(?:::|m?s\b|%)\S*/
const unbreakable = new RegExp(
  ` *(?:${code.source}|${command.source}|${shortCommand.source}|${shortRemark.source}|\\S+)(?:${attached.source})*`,
  'g',
)

/**
 * Wraps a sanitized line at `columns`, breaking between words. Commands and code spans are never broken, so they can
 * exceed the width. Color codes do not count toward it.
 */
export function wrapLine(line: string, columns: number, indent: number): readonly string[] {
  const lines = ['']
  let width = 0
  for (const [word] of line.matchAll(unbreakable)) {
    const { length } = stripVTControlCharacters(word)
    if (width > indent && width + length > columns) {
      lines.push(' '.repeat(indent) + word.trimStart())
      width = stripVTControlCharacters(lines.at(-1)!).length
    } else {
      lines.push(lines.pop()! + word)
      width += length
    }
  }
  return lines
}

/** Wraps untrusted text at 100 columns. Further lines align with the first word. */
export function wrapWords(prefix: string, text: string): readonly string[] {
  return wrapLine(sanitizeLine(prefix + text), 100, prefix.length)
}
