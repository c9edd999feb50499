import { repeat } from '#runtime/repeat.ts'
import type { StepStatus } from '#harness/drill/progress.ts'

const refreshMs = 500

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

function formatLiveLine(title: string, { remainingMs, primary, successRate, p99Ms }: StepStatus): string {
  return [
    title,
    ...(remainingMs === null ? [] : [`${Math.ceil(remainingMs / 1000)} s left`]),
    `primary ${primary ?? '-'}`,
    // Round down, so that 100% means no failures.
    `success ${successRate === null ? '-' : `${Math.floor(successRate * 1000) / 10}%`}`,
    `p99 ${p99Ms === null ? '-' : `${Math.round(p99Ms)} ms`}`,
  ].join(' | ')
}
