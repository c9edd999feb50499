import { repeat } from '#util/repeat.ts'
import type { StepStatus } from '#harness/drill/progress.ts'

const refreshMs = 500
/** After this long without an acknowledged write, a success rate would reflect only reads and the past. */
const stalledAfterMs = 1000

/** Appends the live status to a step's title until the result is disposed. Does nothing without `readStatus`. */
export function showLiveLine(
  title: string,
  readStatus: (() => StepStatus) | undefined,
  setTitle: (title: string) => void,
): Disposable | null {
  if (readStatus === undefined) return null
  const timer = repeat({ everyMs: refreshMs }, () => setTitle(formatLiveLine(title, readStatus())))
  return {
    [Symbol.dispose]: () => {
      timer.stop()
      setTitle(title)
    },
  }
}

function formatLiveLine(title: string, { remainingMs, primaries, sinceAckMs, successRate, p99Ms }: StepStatus): string {
  const parts = [title]
  if (remainingMs !== null) parts.push(`${Math.ceil(remainingMs / 1000)} s left`)
  parts.push(`${primaries.length > 1 ? 'primaries' : 'primary'} ${primaries.join(', ') || '-'}`)
  if (sinceAckMs !== null && sinceAckMs >= stalledAfterMs)
    return [...parts, `no write acknowledged for ${Math.floor(sinceAckMs / 1000)} s`].join(' | ')
  // Round down, so that 100% means no failures.
  const success = successRate === null ? '-' : `${Math.floor(successRate * 1000) / 10}%`
  return [...parts, `success ${success}`, `p99 ${p99Ms === null ? '-' : `${Math.round(p99Ms)} ms`}`].join(' | ')
}
