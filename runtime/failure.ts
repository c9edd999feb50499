// What failed, and whether it says anything of the service.
import type { Check } from '#protocol/journal.ts'

export interface Failure {
  readonly reason: string
  /** The service may have had no part in it: the world could not be reached, a store was full, or CPU starvation explains it. */
  readonly isExcused: boolean
}

/** Unknown if all failures are excused, or the drill ended early; else one fails it. */
export function checkOf(
  name: string,
  failures: readonly Failure[],
  { passed, isInterrupted = false }: { readonly passed: string; readonly isInterrupted?: boolean },
): Check {
  if (failures.length === 0) return { name, status: 'pass', reason: passed }
  const isUnknown = isInterrupted || failures.every(({ isExcused }) => isExcused)
  return { name, status: isUnknown ? 'unknown' : 'fail', reason: failures.map(({ reason }) => reason).join('; ') }
}
