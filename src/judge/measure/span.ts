// Time intervals within a drill.
import type { Span } from '#schema/nanoseconds.ts'

/** Length of the part of `within` that `spans` cover. @param spans sorted by start time */
export function coveredMs(spans: readonly Span[], within: Span): number {
  let total = 0
  let doneMs = within.fromMs
  for (const { fromMs, toMs } of spans) {
    const [beginMs, endMs] = [Math.max(fromMs, doneMs), Math.min(toMs, within.toMs)]
    if (endMs <= beginMs) continue
    total += endMs - beginMs
    doneMs = endMs
  }
  return total
}
