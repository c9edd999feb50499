// Gives a move or a restore its first case, which takes the same steps without load. Pure.
import { longestDefaultTimeoutMs } from '#schema/load/trial.ts'
import type { Runbook, SingleStep } from '#schema/runbook/runbook.ts'
import {
  alertLeaves,
  failoverLeaves,
  injectsMainFault,
  leadingLeaves,
  type LeafStep,
  mapSteps,
  mayDisturb,
  methodLeaves,
  needsLoad,
  precedes,
} from '#schema/runbook/runbook-steps.ts'

export const restCaseName = 'at-rest'
export const loadCaseName = 'under-load'

const withoutAccount = "the workload's account does not exist in the real backup"

/** The events that only the load's operations can show. */
const loadEvents: readonly unknown[] = ['steady', 'write-acked', 'failover-complete']

const isRecovery = ({ exec, action }: SingleStep): boolean => exec?.restore === true || action?.kind === 'failover'

/** Returns why a runbook cannot be rehearsed at rest, or undefined if it can. */
export function findObstacleToRest(runbook: Runbook): string | undefined {
  if (runbook.cases !== undefined) return 'a runbook with cases of its own has no case at rest'
  const leaves = methodLeaves(runbook).filter(({ step }) => step.skipped === undefined)
  const recovery = leaves.find(({ step }) => isRecovery(step))
  const hasPlan = recovery?.step.action === undefined || runbook.failover !== undefined
  if (recovery === undefined || !hasPlan || runbook.topology.stack !== 'compose')
    return 'only a restore of your own stack, or a failover to a generated region, has a case at rest'
  const hasLoss = leaves.some((leaf) => injectsMainFault(leaf.step) && !precedes(recovery, leaf))
  return hasLoss ? undefined : 'a case at rest needs a fault that destroys the data before the recovery'
}

/** A restore gets the case by default, and any other runbook only if it says so. */
export function withCaseAtRest(runbook: Runbook): Runbook {
  const isWanted = runbook['at-rest'] ?? methodLeaves(runbook).some(({ step }) => step.exec?.restore === true)
  if (!isWanted || findObstacleToRest(runbook) !== undefined) return runbook
  const allSteps = { firstStep: 0, stepCount: runbook.method.length, isSelected: true }
  const cases = [
    { name: restCaseName, isAtRest: true as const, ...allSteps },
    { name: loadCaseName, ...allSteps, ...(runbook.topology.lacksAccount && { skipped: withoutAccount }) },
  ]
  return { ...runbook, cases }
}

/** The steps of the method that only serve the measurement under load, or that return to the first region. */
function findOmittedLeaves(runbook: Runbook): readonly LeafStep[] {
  const leaves = methodLeaves(runbook)
  const isMove = leaves.some(({ step }) => step.action?.kind === 'failover')
  const failback = leaves.findIndex(({ step }) => step.action !== undefined && step.action.kind !== 'failover')
  const outward = failback === -1 ? leaves : leaves.slice(0, failback)
  // In a restore, a heal starts the store.
  const isPart = ({ step }: LeafStep): boolean =>
    mayDisturb(step) || step.start !== undefined || (!isMove && step.heal !== undefined)
  const first = outward.findIndex(isPart)
  const last = outward.findLastIndex(isPart)
  return [...leaves.slice(0, first), ...leaves.slice(last + 1), ...alertLeaves(runbook)]
}

/** Marks the steps that a case at rest leaves out. They keep their places, so that paths and locations stay valid. */
export function withoutLoad(runbook: Runbook): Runbook {
  const decisions = leadingLeaves(runbook).filter(({ step }) => step.hold !== undefined)
  const omitted = new Set([...findOmittedLeaves(runbook), ...decisions].map(({ step }) => step))
  function adapt(step: SingleStep): SingleStep {
    const awaitsLoad = loadEvents.includes(step['wait-for']?.event) || (step.hold !== undefined && step.until)
    // The case under load verifies the workers.
    if (omitted.has(step) || awaitsLoad || step.verifies !== undefined) return { ...step, skipped: needsLoad }
    if (step.fault === undefined) return step
    const { until: _until, ...rest } = step
    const { backlog: _backlog, ...fault } = step.fault
    return { ...rest, fault }
  }
  // The app's speed is measured only later, so a slow one must get the longest time that it could be given.
  const timeout = runbook.adjustable === 'rate-and-latency' ? longestDefaultTimeoutMs : runbook.load.timeout
  return {
    ...runbook,
    load: { ...runbook.load, 'probe-writes': false, timeout },
    method: mapSteps(runbook.method, adapt),
    rollback: runbook.rollback.map(adapt),
    failover: runbook.failover && failoverLeaves(runbook).map(({ step }) => adapt(step)),
    objectiveSources: runbook.objectiveSources?.filter(({ name }) => name === 'sessions'),
  }
}
