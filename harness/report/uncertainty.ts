// Formats measured durations as ranges. A duration without uncertainty is shown as a single value.
import { formatMs } from '#protocol/values.ts'
import { formatRangeMs } from '#harness/measure/verdict/evaluate-objective.ts'

/** Formats a duration whose true value may be up to `resolutionMs` higher or lower, such as `1.1-1.3 s`. */
export function formatEstimate(ms: number, resolutionMs: number | null): string {
  if (resolutionMs === null) return formatMs(ms)
  return formatRangeMs(ms - resolutionMs, ms + resolutionMs)
}

/** Formats a duration whose true value may be up to `resolutionMs` lower, such as a write gap. */
export function formatUpperBound(ms: number, resolutionMs: number | null): string {
  if (resolutionMs === null) return formatMs(ms)
  return formatRangeMs(ms - resolutionMs, ms)
}
