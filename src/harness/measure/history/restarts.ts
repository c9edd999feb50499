// The periods around `restart` steps, in which availability is not measured.
import { type Span, spanSince } from '#schema/nanoseconds.ts'
import type { DrillRecord } from '../record.ts'
import type { ClientOperation } from './operations.ts'

/** Covers the intended times of the operations that a restart may have affected. A failed restart never ends. */
export interface Restart extends Span {
  /** The heal step directly before the restart; empty if there is none. */
  readonly heal: Span
}

export const isWithin = (atMs: number, { fromMs, toMs }: Span): boolean => atMs >= fromMs && atMs < toMs

/** In chronological order. */
export function restartsOf(
  { steps, originNs }: DrillRecord,
  operations: readonly ClientOperation[],
): readonly Restart[] {
  const executed = steps.filter(({ skipped }) => skipped === undefined)
  return executed.flatMap((step, index) => {
    if (step.kind !== 'restart') return []
    const previous = executed[index - 1]
    const { fromNs } = previous?.kind === 'heal' ? previous : step
    const heal = spanSince(originNs, { fromNs, toNs: step.fromNs })
    // Omitting only the operations in flight would leave the fast ones between them, which look like good service.
    const fromMs = operations
      .filter(({ doneMs }) => doneMs >= heal.fromMs)
      .reduce((earliest, { intendedMs }) => Math.min(earliest, intendedMs), heal.fromMs)
    return { fromMs, toMs: step.failed === null ? spanSince(originNs, step).toMs : Infinity, heal }
  })
}
