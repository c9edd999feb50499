// Finds the restart periods, and the rounds between them.
import type { Span } from './collected.ts'
import { nanoseconds, type Op, type RecordFile } from './files.ts'

export function restartPeriods({ steps, originNs }: RecordFile, operations: readonly Op[]): readonly Span[] {
  const origin = BigInt(originNs)
  const periods: Span[] = []
  let healNs: string | undefined
  for (const { kind, skipped, failed, fromNs, toNs = fromNs } of steps) {
    if (skipped !== undefined) continue
    if (kind === 'restart') {
      const start = nanoseconds(healNs ?? fromNs, origin)
      const inFlight = operations.filter(({ intended, done }) => intended < start && start <= done)
      const from = Math.min(start, ...inFlight.map(({ intended }) => intended))
      periods.push({ from, to: failed ? Infinity : nanoseconds(toNs, origin) })
    }
    healNs = kind === 'heal' ? fromNs : undefined
  }
  return periods
}

export const isIntendedIn = ({ from, to }: Span, { intended }: Op): boolean => from <= intended && intended < to

export function roundOf(periods: readonly Span[], load: Span, at: number): Span {
  const index = periods.filter(({ to }) => to <= at).length
  return { from: periods[index - 1]?.to ?? load.from, to: Math.max(at, periods[index]?.from ?? load.to) }
}
