// Finds the objectives that a runbook's steps and load do not exercise. If the runbook itself states such an objective,
// the runbook is refused. If the topology states it for all runbooks, the objective is reported as not applicable.
import { isBlackout, isolatedAreas } from '#chaos/affected-regions.ts'
import { faultOf } from '#chaos/library.ts'
import { describeStack, monitoredServicesOf } from '#extensions/registry.ts'
import { anomalyKindsOf } from '#schema/journal/consistency.ts'
import { messageAnomalyKinds } from '#schema/journal/delivery.ts'
import {
  allLeaves,
  isInRecoveryPlan,
  type LeafStep,
  mayDisturb,
  type Path,
  timedFaultIds,
  trafficCommandOf,
} from '#schema/runbook/runbook-steps.ts'
import type { Objectives, Runbook } from '#schema/runbook/runbook.ts'
import { isSharedWorkload } from '#schema/load/workload.ts'
import type { Problem } from '#schema/problem.ts'
import { nominalTarget, TargetUnresolved } from '../runbook/role-targets.ts'

export interface Inapplicable {
  readonly path: Path
  /** Continues a sentence that starts with the objective's name. */
  readonly reason: string
  readonly remedy: string
}

type Name = keyof Objectives
const writeObjectives: readonly Name[] = [
  'rto-first-write',
  'rpo',
  'lost-writes',
  'longest-gap',
  'anomalies',
  'linearizable',
  'convergence',
]

/** Whether RTO is measured from this step. Background faults are excluded, and a failback has separate metrics. */
export function disturbs(leaf: LeafStep): boolean {
  const { fault, action, exec, http, fence, manual } = leaf.step
  if (isInRecoveryPlan(leaf)) return false
  return (
    (exec ?? http ?? fence ?? manual) !== undefined ||
    (leaf.path[0] === 'method' && trafficCommandOf(leaf.step) !== undefined) ||
    fault?.background === false ||
    action?.kind === 'switchover' ||
    action?.kind === 'failover'
  )
}

/** Whether the step takes down every region of a multi-region stack, and waits for recovery instead of a failover. */
export function waitsOutBlackout({ topology }: Runbook, { fault }: LeafStep['step']): boolean {
  if (fault?.['wait-out'] !== true || fault.flap || topology.regions.length === 1) return false
  try {
    const spec = nominalTarget(topology, fault)
    return isBlackout(topology, { ...spec, isolatedAreas: isolatedAreas(topology, spec) })
  } catch (error) {
    // Another check reports an invalid target.
    if (error instanceof RangeError || error instanceof TargetUnresolved) return false
    throw error
  }
}

/**
 * Whether the step's fault may stop or cut off a region that later comes back. The answer is only "may", because a
 * target can be a role, whose region is not known before the drill.
 */
function mayReturn({ topology }: Runbook, { fault }: LeafStep['step']): boolean {
  if (fault === undefined || fault['permanent'] === true || topology.regions.length === 1) return false
  const handler = faultOf(topology, fault.kind)
  return handler.cuts !== undefined || handler.takesRegion !== undefined
}

function missingFor(names: readonly Name[], { objectives }: Runbook, needed: string, remedy = 'Add one') {
  return names
    .filter((name) => objectives[name] !== undefined)
    .map((name): Inapplicable => ({
      path: ['objectives', name],
      reason: `cannot be measured without ${needed}`,
      remedy,
    }))
}

function* unexercisedBySteps(runbook: Runbook): Generator<Inapplicable> {
  const leaves = allLeaves(runbook).filter(({ step }) => step.skipped === undefined)
  const hasFailover = leaves.some(({ step }) => step.fault?.kind === 'database-failover' && !step.fault.background)
  if (!hasFailover && timedFaultIds(runbook).length === 0)
    yield* missingFor(['app-recovery'], runbook, 'a database-failover or wait-out fault')
  if (monitoredServicesOf(runbook.topology).length === 0 || !leaves.some(({ step }) => mayDisturb(step)))
    yield* missingFor(['service-recovery'], runbook, 'a fault in a compose stack')
  if (!leaves.some(({ step }) => mayReturn(runbook, step) || waitsOutBlackout(runbook, step)))
    yield* missingFor(['region-return'], runbook, 'a healed fault that stops or cuts off one of several regions')
  if (runbook.load.reads === 1 && !describeStack(runbook.topology).isAvailabilityOnly)
    yield* missingFor(writeObjectives, runbook, 'a load that writes', 'Set load.reads below 1')
  if (runbook.load.reads === 0 && runbook.load.workload !== 'set')
    yield* missingFor(['convergence', 'delivery-delay', 'drain-time'], runbook, 'reads', 'Raise load.reads')
  if (!leaves.some(disturbs))
    yield* missingFor(['rto', 'rto-first-write'], runbook, 'a non-background fault, a switchover or a failover')
  if (!leaves.some(({ step }) => mayDisturb(step)))
    yield* missingFor(['lost-writes'], runbook, 'a fault or an action that can lose writes')
  if (!leaves.some(({ step }) => step.fault?.background === false || step.exec?.['loses-host']))
    yield* missingFor(['convergence', 'drain-time'], runbook, 'a non-background fault that is healed')
  if (!leaves.some(({ step }) => step.action?.kind === 'failback'))
    yield* missingFor(['failback-failed'], runbook, 'an action: failback')
}

function* unexercisedByWorkload({ load: { workload, reads }, objectives, topology }: Runbook): Generator<Inapplicable> {
  const misfit = (path: Path, remedy = 'Choose another load.workload'): Inapplicable => ({
    path: ['objectives', ...path],
    reason: `does not apply to the ${workload} workload`,
    remedy,
  })
  if (objectives.linearizable !== undefined && workload !== 'register')
    yield misfit(['linearizable'], 'Use workload: register')
  if ('delivery-delay' in objectives && workload !== 'queue') yield misfit(['delivery-delay'], 'Use workload: queue')
  if ('drain-time' in objectives && workload !== 'queue' && topology.effect === undefined)
    yield misfit(['drain-time'], 'Use workload: queue or an effect')
  let kinds: readonly string[] = workload === 'queue' ? messageAnomalyKinds : ['stale-reads']
  if (isSharedWorkload(workload)) kinds = ['lost-updates', ...anomalyKindsOf(workload)]
  else if ('convergence' in objectives) yield misfit(['convergence'])
  for (const kind of Object.keys(objectives.anomalies ?? {}))
    if (!kinds.includes(kind)) yield misfit(['anomalies', kind], `Use one of ${kinds.join(', ')}`)
    else if (reads === 0 && ['stale-reads', 'read-your-writes', 'monotonic-reads'].includes(kind))
      yield { path: ['objectives', 'anomalies', kind], reason: 'needs reads', remedy: 'Raise load.reads' }
}

/**
 * Finds the objectives that the runbook cannot measure. Reasons that concern the workload are listed before those that
 * concern the steps, because adding a step would not fix them.
 */
export function findInapplicable(runbook: Runbook): readonly Inapplicable[] {
  return [...unexercisedByWorkload(runbook), ...unexercisedBySteps(runbook)]
}

/**
 * Refuses the objectives that the runbook does not exercise, and those that no runbook could measure with this
 * topology.
 */
export function applicabilityProblems(runbook: Runbook): readonly Problem[] {
  const found = [...findInapplicable(runbook)]
  if (describeStack(runbook.topology).isAvailabilityOnly)
    found.push(...missingFor(writeObjectives, runbook, 'writes', 'Add a write to the workload'))
  return found
    .filter(({ path }, index) => found.findIndex((other) => other.path.at(-1) === path.at(-1)) === index)
    .map(({ path, reason, remedy }) => ({
      path,
      message: `${String(path.at(-1))} ${reason}. ${remedy}, or remove this objective.`,
    }))
}
