// Summary statistics: n, min, median and max. There are too few runs for meaningful percentiles.
import { sanitizeLine } from '#protocol/names.ts'

export interface Distribution {
  readonly n: number
  readonly min: number
  readonly median: number
  readonly max: number
}

/** Ignores null values. Returns null if no value remains. */
export function distribution(values: readonly (number | null)[]): Distribution | null {
  const sorted = values.filter((value) => value !== null).toSorted((left, right) => left - right)
  const [min] = sorted
  const max = sorted.at(-1)
  if (min === undefined || max === undefined) return null
  const upper = sorted[Math.floor(sorted.length / 2)] ?? max
  const lower = sorted[Math.ceil(sorted.length / 2) - 1] ?? min
  return { n: sorted.length, min, median: (lower + upper) / 2, max }
}

export function sum(values: readonly number[]): number {
  return values.reduce((all, each) => all + each, 0)
}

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
