// Cost ratios between patterns, and detection of differences that are too small to rank them by.
import type { PatternRun } from './comparison.ts'

/**
 * Costs within this fraction of each other are treated as equal. Usage is sampled once per pattern, so there is no
 * variance to compute an interval from. This is a rule of thumb: two patterns that run the same containers have
 * measured about 4 % apart.
 */
export const costNoiseRatio = 0.1

/** Formats `cost / baseline`, such as `1.75x`. Returns `unknown` if either is null, and `n/a` if the baseline is free. */
export function formatCostRatio(cost: number | null, baseline: number | null): string {
  if (cost === null || baseline === null) return 'unknown'
  return baseline === 0 ? 'n/a' : `${(cost / baseline).toFixed(2)}x`
}

/** Whether the higher cost exceeds the lower one by at most `costNoiseRatio`. False if either is unknown. */
export function isCostWithinNoise(one: number | null, other: number | null): boolean {
  return one !== null && other !== null && Math.abs(one - other) <= costNoiseRatio * Math.min(one, other)
}

/**
 * Whether the RTO ranges of two sets of drills overlap, after widening each RTO by its measurement error. False if
 * either set has no measured RTO, or has a drill that never recovered.
 */
export function isRtoWithinNoise(one: readonly PatternRun[], other: readonly PatternRun[]): boolean {
  const [left, right] = [rtoRange(one), rtoRange(other)]
  return left !== null && right !== null && left.minMs <= right.maxMs && right.minMs <= left.maxMs
}

function rtoRange(runs: readonly PatternRun[]): { readonly minMs: number; readonly maxMs: number } | null {
  const bounds = runs.flatMap(({ restoredMs, resolutionMs }) =>
    restoredMs === null ? [] : [restoredMs - (resolutionMs ?? 0), restoredMs + (resolutionMs ?? 0)],
  )
  if (bounds.length === 0 || runs.some(({ stillOutMs }) => stillOutMs !== null)) return null
  return { minMs: Math.min(...bounds), maxMs: Math.max(...bounds) }
}
