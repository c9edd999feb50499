// Converts failures to a check result, distinguishing service failures from problems of the environment.
import type { Check } from '#protocol/journal.ts'

export interface Failure {
  readonly reason: string
  /** True if an external cause can explain the failure: an unreachable world, a full store or CPU starvation. */
  readonly isExcused: boolean
}

/** Any failure fails the check, except that it is `unknown` if all are excused or the drill was interrupted. */
export function checkFromFailures(
  name: string,
  failures: readonly Failure[],
  {
    kind,
    passed,
    isInterrupted = false,
  }: Pick<Check, 'kind'> & { readonly passed: string; readonly isInterrupted?: boolean },
): Check {
  if (failures.length === 0) return { name, kind, status: 'pass', reason: passed }
  const isUnknown = isInterrupted || failures.every(({ isExcused }) => isExcused)
  return { name, kind, status: isUnknown ? 'unknown' : 'fail', reason: failures.map(({ reason }) => reason).join('; ') }
}
