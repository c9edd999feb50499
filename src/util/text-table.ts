// Aligns rows of text for the terminal.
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

/** Breaks text between words, so that each line fits 100 columns if its words do. Further lines align with the first word. */
export function wrapWords(prefix: string, text: string): readonly string[] {
  const [first = '', ...words] = sanitizeLine(text).split(' ')
  const lines = [prefix + first]
  for (const word of words) {
    if (lines.at(-1)!.length + 1 + word.length > 100) lines.push(' '.repeat(prefix.length) + word)
    else lines.push(`${lines.pop()} ${word}`)
  }
  return lines.map(sanitizeLine)
}
