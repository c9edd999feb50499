// Aligns rows of text for the terminal.
import { sanitizeLine } from '#protocol/names.ts'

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
