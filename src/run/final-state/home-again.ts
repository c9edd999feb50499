// Determines whether the primary should be in the home region at the end of a drill. Pure.
import type { Runbook } from '#schema/runbook/runbook.ts'
import type { ExecutedStep } from '#judge/measure/record.ts'
import { allLeaves, mayDisturb, trafficCommandOf } from '#schema/runbook/runbook-steps.ts'

/**
 * True if the last step that can move the primary was a successful failback that the drill waited for. A failback
 * without `wait` does not count, because it may have been refused.
 * @param taken the executed steps, ordered by start time
 */
export function expectsHomePrimary(runbook: Runbook, taken: readonly ExecutedStep[]): boolean {
  const steps = new Map(allLeaves(runbook).map(({ at, step }) => [at, step]))
  const last = taken.findLast(({ at }) => {
    const step = steps.get(at)
    if (step === undefined || (step.manual ?? trafficCommandOf(step)) !== undefined) return false
    return step.skipped === undefined && mayDisturb(step) && step.fault?.background !== true
  })
  const command = last === undefined ? undefined : steps.get(last.at)?.action
  return last?.failed === null && command?.kind === 'failback' && command.wait
}
