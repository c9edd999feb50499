// Flattens a runbook's steps, including those in parallel branches, and records their paths.
import type { FaultSpec } from '../faults/faults.ts'
import type { TrafficCommand } from '../steering/commands.ts'
import type { Runbook, SingleStep, Step } from './runbook.ts'

export type Path = readonly (string | number)[]

/** The reason of the steps that a user has skipped with this option. */
export const failbackSkipped = 'the drill ran with --skip-failback'

/** The reason of the same steps if firedrill cannot bring the data back, because only the team's backup has it. */
export const failbackImpossible = 'your own backup has no way back to the lost region'

/** The reason of the steps that a case at rest leaves out. No output lists them. */
export const needsLoad = 'the case has no load'

/** Formats a path as `method[3].parallel[0][1]`. */
export function formatPath(path: Path): string {
  return path.reduce<string>(
    (text, key) => (typeof key === 'number' ? `${text}[${key}]` : text === '' ? key : `${text}.${key}`),
    '',
  )
}

/** A step other than `parallel`, with its location in the runbook. */
export interface LeafStep {
  readonly path: Path
  readonly at: string
  readonly step: SingleStep
  /** The previous step in the same branch. */
  readonly before: Step | null
}

/** The branches of a parallel step; empty for any other. */
export function branchesOf(step: Step, path: Path): readonly (readonly LeafStep[])[] {
  return (step.parallel ?? []).map((branch, index) => {
    const here: Path = [...path, 'parallel', index]
    if (!Array.isArray(branch)) return [leaf(branch, here, null)]
    return branch.map((branchStep, within) => leaf(branchStep, [...here, within], branch[within - 1] ?? null))
  })
}

/** Transforms each step in the branches of a parallel step. */
export function mapLeaves<From, To>(branches: readonly (From | From[])[], map: (step: From) => To): (To | To[])[] {
  return branches.map((branch) => (Array.isArray(branch) ? branch.map((branchStep) => map(branchStep)) : map(branch)))
}

function leaf(step: SingleStep, path: Path, before: Step | null): LeafStep {
  return { path, at: formatPath(path), step, before }
}

/** Every leaf of the method, in the order of the file. */
export function methodLeaves(runbook: Runbook): readonly LeafStep[] {
  return runbook.method.flatMap((step, index): readonly LeafStep[] => {
    const path: Path = ['method', index]
    if (step.parallel !== undefined) return branchesOf(step, path).flat()
    return [leaf(step, path, runbook.method[index - 1] ?? null)]
  })
}

export function rollbackLeaves(runbook: Runbook): readonly LeafStep[] {
  return runbook.rollback.map((step, index) => leaf(step, ['rollback', index], runbook.rollback[index - 1] ?? null))
}

/** The steps of the recovery plan, which run as parts of an `action: failover`. */
export function failoverLeaves({ failover = [] }: Runbook): readonly LeafStep[] {
  return failover.map((step, index) => leaf(step, ['failover', index], failover[index - 1] ?? null))
}

/** The steps of the team's own backup, which run beside the method. */
export function backupLeaves({ backup = [] }: Runbook): readonly LeafStep[] {
  return backup.map((step, index) => leaf(step, ['backup', index], backup[index - 1] ?? null))
}

export const isInRecoveryPlan = ({ path }: Pick<LeafStep, 'path'>): boolean =>
  path[0] === 'backup' || path[0] === 'failover'

export function allLeaves(runbook: Runbook): readonly LeafStep[] {
  return [...backupLeaves(runbook), ...failoverLeaves(runbook), ...methodLeaves(runbook), ...rollbackLeaves(runbook)]
}

/** The steps of the recovery plan before its first command. They stand for noticing the outage, and for deciding. */
export function leadingLeaves(runbook: Runbook): readonly LeafStep[] {
  const leaves = failoverLeaves(runbook)
  const index = leaves.findIndex(({ step }) => isCommand(step))
  return index === -1 ? leaves : leaves.slice(0, index)
}

const isCommand = (step: SingleStep): boolean => step.start !== undefined || (mayDisturb(step) && !step.manual)

/** A background fault only sets the scene for another one. */
export const injectsMainFault = ({ fault, skipped }: SingleStep): boolean =>
  fault?.background === false && skipped === undefined

/** After such a step, a probe waits for the recovery rather than for an alert. */
function beginsRecovery(step: SingleStep): boolean {
  if (step.fault !== undefined) return step.fault['wait-out'] === true && !step.fault.background
  const event = step['wait-for']?.event
  const awaitsRecovery =
    (event !== undefined && event !== 'suspected') || step.until === 'recovered' || step.verifies !== undefined
  return isCommand(step) || step.heal !== undefined || awaitsRecovery
}

/** The waits for a probe that follow a fault before its recovery begins. Their duration is the time to detect it. */
export function alertLeaves(runbook: Runbook): readonly LeafStep[] {
  const leaves = methodLeaves(runbook).filter(({ step }) => step.skipped === undefined)
  const changes = leaves.filter(({ step }) => injectsMainFault(step) || beginsRecovery(step))
  const followsFault = (wait: LeafStep): boolean => {
    const earlier = changes.findLast((change) => precedes(change, wait))
    if (earlier !== undefined && !beginsRecovery(earlier.step)) return true
    // A fault in another branch counts, unless the wait's own branch has already begun the recovery.
    const isConcurrent = (change: LeafStep): boolean => !precedes(change, wait) && !precedes(wait, change)
    const fault = changes.find((change) => isConcurrent(change) && injectsMainFault(change.step))
    return fault !== undefined && (earlier === undefined || precedes(earlier, fault))
  }
  const isProbe = ({ step }: LeafStep): boolean =>
    (step['wait-for']?.http ?? step['wait-for']?.prometheus) !== undefined && step.verifies === undefined
  const ofPlan = leadingLeaves(runbook).filter(({ step }) => step.skipped === undefined)
  return [...ofPlan.filter(isProbe), ...leaves.filter(isProbe).filter(followsFault)]
}

export function trafficCommandOf({
  'shift-traffic': shift,
  drain,
  undrain,
}: SingleStep): TrafficCommand<string> | undefined {
  if (drain !== undefined) return { kind: 'drain', from: drain }
  if (undrain !== undefined) return { kind: 'undrain', from: undrain }
  return shift && { kind: 'shift-traffic', ...shift }
}

/** The duration of a hold, or the timeout of a step that has one. */
export function timeLimitOf(
  step: Pick<SingleStep, 'hold' | 'wait-for' | 'exec' | 'http' | 'start'>,
): number | undefined {
  return step.hold ?? (step['wait-for'] ?? step.exec ?? step.http ?? step.start)?.within
}

export function mayDisturb(step: SingleStep): boolean {
  const { fault, action, exec, http, fence, manual } = step
  return (fault ?? action ?? exec ?? http ?? fence ?? manual ?? trafficCommandOf(step)) !== undefined
}

/** Whether the drill is certain to take no fault, command or script after this step of its method. */
export function isLastDisturbance(runbook: Runbook, at: string): boolean {
  const last = allLeaves(runbook).findLast(({ step }) => mayDisturb(step) && step.skipped === undefined)
  return !runbook.traits?.hasUnplannedSteps && last?.at === at
}

/**
 * If all faults and commands of the method are skipped, so that the drill would test nothing, returns the first of
 * them.
 */
export function findSkippedDisturbance(runbook: Runbook): LeafStep | undefined {
  const disturbances = methodLeaves(runbook).filter(({ step }) => mayDisturb(step) && step.manual === undefined)
  return disturbances.every(({ step }) => step.skipped !== undefined) ? disturbances[0] : undefined
}

/** The shell commands of a `command` fault; undefined for any other step. */
export function faultCommandsOf({ fault }: SingleStep): Record<'inject' | 'heal', string> | undefined {
  return fault?.kind === 'command' ? { inject: String(fault['inject']), heal: String(fault['heal']) } : undefined
}

/** Transforms every leaf of a method. */
export function mapSteps(method: readonly Step[], map: (step: SingleStep) => SingleStep): Step[] {
  return method.map((step) =>
    step.parallel === undefined ? map(step) : { ...step, parallel: mapLeaves(step.parallel, map) },
  )
}

/** Whether one step always ends before another begins. Steps in different branches of a parallel step are unordered. */
export function precedes({ path: one }: LeafStep, { path: other }: LeafStep): boolean {
  const fork = one.findIndex((key, depth) => key !== other[depth])
  if (fork === 0) return one[0] === 'method'
  return one[fork - 1] !== 'parallel' && Number(one[fork]) < Number(other[fork])
}

/** Whether the last hold expects writes to be rejected, and no heal follows it. */
export function expectsFinalOutage(runbook: Runbook): boolean {
  const last = methodLeaves(runbook).findLast(({ step }) => (step.hold ?? step.heal) !== undefined)
  return last?.step.expect?.acked !== undefined && last.step.expect.from === undefined
}

/**
 * The method's steps that emulate a failover, including skipped ones. They are recognized by the option `downtime`,
 * which no other fault has.
 */
export function emulatedFailovers(runbook: Runbook): readonly SingleStep[] {
  return methodLeaves(runbook).flatMap(({ step }) =>
    step.fault?.['downtime'] !== undefined && !step.fault.background ? step : [],
  )
}

function waitedOutFaults(runbook: Runbook): readonly FaultSpec[] {
  return methodLeaves(runbook).flatMap(({ step: { fault, skipped } }) =>
    fault?.['wait-out'] && !fault.background && !fault['permanent'] && skipped === undefined ? fault : [],
  )
}

/**
 * The faults that kill a service in the built-in case `crash`. Like an emulated failover, they have a recovery time
 * limit even if the runbook states none.
 */
export function crashesIn(runbook: Runbook): readonly FaultSpec[] {
  return waitedOutFaults(runbook).filter((fault) => fault['backlog'] === true)
}

/** The IDs of the `wait-out` faults after which the objective `app-recovery` limits the outage. */
export function timedFaultIds(runbook: Runbook): readonly string[] {
  const isStated = runbook.objectives['app-recovery'] !== undefined
  return (isStated ? waitedOutFaults : crashesIn)(runbook).map(({ id }) => id)
}
