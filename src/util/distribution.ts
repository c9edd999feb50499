// Summary statistics: n, min, median and max. There are too few runs for meaningful percentiles.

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
