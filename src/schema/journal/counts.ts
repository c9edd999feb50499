// Counts that missing data can leave unknown.

/** A count that may be unknown. In that case `unknown` gives the reason and `atLeast` a lower bound. */
export interface MeasuredCount {
  readonly count: number | null
  readonly atLeast: number
  readonly unknown: string | null
}

/** Wraps a count. If data is missing, the count is only a lower bound. */
export function countOrLowerBound(
  missing: string | null,
  found: number | null,
  otherwise = 'not measured',
): MeasuredCount {
  if (found === null) return { count: null, atLeast: 0, unknown: missing ?? otherwise }
  return missing === null
    ? { count: found, atLeast: found, unknown: null }
    : { count: null, atLeast: found, unknown: missing }
}

export function formatMeasuredCount({ count, atLeast, unknown }: MeasuredCount): string {
  if (count !== null) return String(count)
  return `unknown: ${unknown ?? 'not measured'}${atLeast > 0 ? `; at least ${atLeast}` : ''}`
}

/** Wraps a count of anomalies among the acked writes. Without any, a count of zero would be meaningless. */
export function countAmongAcks(
  { acks, missing }: { readonly acks: readonly unknown[]; readonly missing: string | null },
  found: number,
): MeasuredCount {
  return countOrLowerBound(missing, acks.length === 0 ? null : found, 'no write was acked')
}
