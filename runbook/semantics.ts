// Semantic checks of a runbook: references between steps, steps without effect, and approvals that cannot be given.
import { parseFaultTarget } from '#protocol/fault-target.ts'
import { regionsAffectedBy } from '#chaos/affected-regions.ts'
import { standbyConflict } from '#chaos/conflicts.ts'
import { handlerOf } from '#chaos/library.ts'
import { formatTargetName, servicesOf, parseOrDefault } from '#chaos/proof/targets.ts'
import { dataSetsOf, firstDataSet, homesOf } from '#protocol/data-set.ts'
import type { FaultSpec } from '#protocol/faults.ts'
import { hasObjectStores, type Layout, otherRegions } from '#protocol/layout.ts'
import { defaultPattern } from '#protocol/patterns/patterns.ts'
import type { Region } from '#protocol/sites.ts'
import type { ActionSpec, AwaitedEvent, Runbook, SingleStep } from '#protocol/runbook.ts'
import { measurabilityProblems } from './measurability.ts'
import { lostPostgresDisks } from './lost-disks.ts'
import { formatExactMs } from '#runtime/exact-ms.ts'
import { faultTimeProblems } from './fault-times.ts'
import { branchesOf, rollbackLeaves, type LeafStep, type Path } from './method.ts'
import { checkEachHome, unloadedHomeProblems } from './pattern-problems.ts'
import type { Problem } from './problems.ts'
import { loadCapacityProblems } from './capacity.ts'
import { minTimeToSteadyMs } from './spans.ts'

/** Maximum number of IDs to list in an error message. */
const maxListedIds = 20

/** The combined effect of the steps checked so far. */
interface CheckState {
  /** Fault IDs from all branches. */
  readonly ids: Set<string>
  readonly healed: Set<string>
  /** Faults that certainly precede this step, which excludes those in parallel branches. */
  readonly injected: Set<string>
  disturbed: boolean
  /** Active faults that affect a region. */
  readonly regionFaults: Set<string>
  /** The primary at this step; null if a fault may have changed it. */
  primary: string | null
  /** Whether the latest fault or action, or one in a parallel branch, may have changed the primary. */
  moved: boolean
  /** Whether a parallel branch contains a fault or an action. */
  readonly isBeside: boolean
}

const initialState = (primary: string | null = null): CheckState => ({
  ids: new Set(),
  healed: new Set(),
  injected: new Set(),
  disturbed: false,
  regionFaults: new Set(),
  primary,
  moved: false,
  isBeside: false,
})

/** Checks a fault outside a runbook. Problem paths are relative to the fault. */
export function faultSemanticProblems(layout: Layout, fault: FaultSpec): readonly Problem[] {
  return faultProblems(layout, [], fault, initialState())
}

/**
 * Assumes that all site names in the runbook are valid.
 * @param canApprove true with a terminal, `--yes` or `--approve-in-dashboard`
 */
export function semanticProblems(runbook: Runbook, canApprove: boolean): readonly Problem[] {
  const { topology } = runbook
  const problems: Problem[] = [...unloadedHomeProblems(runbook)]
  if (topology.app !== null && runbook.load.workload !== 'set')
    problems.push({
      path: ['load', 'workload'],
      message: `a custom topology.app does not support the ${runbook.load.workload} workload. Use workload: set.`,
    })
  if (runbook['abort-when']?.['no-acks-for'] !== undefined && runbook.load.reads === 1)
    problems.push({
      path: ['abort-when', 'no-acks-for'],
      message: 'this needs writes, but load.reads is 1. Lower load.reads.',
    })
  const state = initialState(topology.home)
  const checkStep = (leaf: LeafStep, before: CheckState): void => {
    problems.push(...stepProblems(leaf, before, runbook, canApprove))
  }
  for (const [index, step] of runbook.method.entries()) {
    const path: Path = ['method', index]
    const leavesOf = branchesOf(step, path)
    const branches = leavesOf.map((leaves) => {
      const isBeside = leavesOf.some((others) => others !== leaves && others.some(({ step }) => disturbs(step)))
      const own: CheckState = {
        ...state,
        injected: new Set(state.injected),
        regionFaults: new Set(state.regionFaults),
        isBeside,
      }
      for (const leaf of leaves) checkStep(leaf, own)
      return own
    })
    for (const branch of branches) {
      for (const id of branch.injected) state.injected.add(id)
      for (const id of branch.regionFaults) state.regionFaults.add(id)
      state.disturbed ||= branch.disturbed
      if (branch.disturbed) Object.assign(state, { primary: null, moved: true })
    }
    if (step.parallel === undefined) checkStep({ path, at: '', step, before: runbook.method[index - 1] ?? null }, state)
  }
  // A rollback may find a fault healed already, or not injected yet.
  for (const leaf of rollbackLeaves(runbook)) checkStep(leaf, { ...state, healed: new Set(), primary: null })
  return [
    ...problems,
    ...faultTimeProblems(runbook),
    ...checkEachHome(runbook, (share) => measurabilityProblems(share, runbook.load)),
    ...loadCapacityProblems(runbook),
  ]
}

function stepProblems(
  { path, step, before }: LeafStep,
  state: CheckState,
  runbook: Runbook,
  canApprove: boolean,
): readonly Problem[] {
  const { topology } = runbook
  const problems: Problem[] = []
  if (step.fault !== undefined) {
    const wrong = faultProblems(topology, [...path, 'fault'], step.fault, state)
    const conflict = standbyConflict(topology, otherRegions(topology, primaryOf(topology, state)), step.fault)
    if (conflict !== null)
      problems.push({
        path: [...path, 'fault', 'target'],
        message: `${JSON.stringify(step.fault.target)} cannot be targeted: ${conflict}. Choose a target at full size, or use pattern: ${defaultPattern}.`,
      })
    problems.push(...wrong)
    // The effect of an invalid fault is unknown, so assume that it may affect the primary.
    if (wrong.length > 0) state.regionFaults.add(step.fault.id)
    if (wrong.length > 0) state.primary = null
    const topologyProblem = handlerOf(step.fault.kind).checkTopology?.(topology) ?? null
    if (topologyProblem !== null) problems.push({ path: [...path, 'fault', 'kind'], ...topologyProblem })
  }
  if (step.action !== undefined) {
    const wrong = actionProblems([...path, 'action'], step.action, runbook)
    if (wrong.length > 0) state.primary = null
    problems.push(...wrong)
    if (wrong.length === 0) problems.push(...noOpActionProblems([...path, 'action'], step.action, runbook, state))
  }
  if (step.heal !== undefined) problems.push(...healProblems([...path, 'heal'], step.heal, state))
  state.disturbed ||= disturbs(step)
  if (step.heal !== undefined) state.regionFaults.delete(step.heal)
  if (step.fault !== undefined) recordFaultEffect(topology, step.fault, state)
  if (disturbs(step)) state.moved = state.isBeside || step.action !== undefined || state.primary === null
  problems.push(...waitProblems(path, step, state, topology.home), ...tooSoonProblems(path, step, before))
  if (step.approve !== undefined && !canApprove)
    problems.push({
      path: [...path, 'approve'],
      message: 'nobody can approve this step. Use an interactive terminal, --yes or --approve-in-dashboard.',
    })
  return problems
}

/** Falls back to the home region if the primary is unknown, because only that region is known to be at full size. */
function primaryOf({ regions, home }: Runbook['topology'], { primary }: CheckState): Region {
  return regions.find((region) => region === primary) ?? home
}

function faultProblems(
  layout: Layout,
  path: Path,
  fault: FaultSpec,
  { ids, injected, primary }: CheckState,
): readonly Problem[] {
  const problems: Problem[] = []
  if (ids.has(fault.id))
    problems.push({
      path: [...path, 'id'],
      message: `another fault already has the id ${fault.id}. Choose a unique id.`,
    })
  ids.add(fault.id)
  injected.add(fault.id)
  if (parseFaultTarget(fault.target).form === 'services')
    problems.push(...targetProblems(layout, [...path, 'target'], fault.target))
  if ('class' in fault && fault.class === 'objects' && !hasObjectStores(layout))
    problems.push({
      path: [...path, 'class'],
      message: 'this topology has no object stores. Enable topology.backups or topology.attachments.',
    })
  const handler = handlerOf(fault.kind)
  for (const { key, expected, found } of handler.validate?.(layout, fault) ?? [])
    problems.push({ path: key === null ? path : [...path, key], expected, found })
  if (handler.needsFollower === true && fault.target === `region ${primary}`)
    problems.push({
      path: [...path, 'target'],
      message: `${JSON.stringify(fault.target)} is the primary, which receives no WAL. Choose a standby region.`,
    })
  return problems
}

function targetProblems(layout: Layout, path: Path, target: string): readonly Problem[] {
  try {
    const names = servicesOf(layout, target).map(formatTargetName)
    const twice = names.find((name, index) => names.indexOf(name) !== index)
    if (twice === undefined) return []
    return [{ path, message: `${twice} appears twice in ${JSON.stringify(target)}. List each service once.` }]
  } catch (error) {
    const [expected = '', found = ''] = (error as Error).message.split(', found ')
    return [{ path, expected, found }]
  }
}

function actionProblems(path: Path, action: ActionSpec, runbook: Runbook): readonly Problem[] {
  const { commit, regions } = runbook.topology
  const mayLose = commit === 'async' || lostPostgresDisks(runbook).size > 0
  const { kind, to, 'data-set': named } = action
  const names = dataSetsOf(runbook.topology).map(({ name }) => name)
  if (named !== undefined && !names.includes(named))
    return [
      { path: [...path, 'data-set'], expected: `expected one of ${names.join(', ')}`, found: JSON.stringify(named) },
    ]
  // A rollback skips a switchover to the current primary, so it is valid even with one region.
  if (kind === 'switchover' && regions.length === 1 && path[0] !== 'rollback')
    return [{ path, message: 'a switchover needs at least two regions. Add a region, or remove this step.' }]
  if (kind === 'switchover' && to === undefined)
    return [{ path, message: 'this switchover has no target. Set "to" to the region of the new primary.' }]
  if (kind === 'failback' && to !== undefined)
    return [
      {
        path: [...path, 'to'],
        message: `a failback always targets the home region. Remove "to: ${to}".`,
      },
    ]
  if (action['accept-data-loss'] && (kind !== 'failover' || !mayLose))
    return [
      {
        path: [...path, 'accept-data-loss'],
        message: `this ${kind} with commit: ${commit} cannot lose data. Use accept-data-loss only on a failover with commit: async or after the loss of a Postgres disk.`,
      },
    ]
  return []
}

/** Marks the primary as unknown if the fault affects it, the home of another data set, or a second region. */
function recordFaultEffect(layout: Runbook['topology'], fault: FaultSpec, state: CheckState): void {
  const affected = parseOrDefault<readonly Region[] | null>(() => regionsAffectedBy(layout, fault), null)
  if (affected === null || affected.length > 0) state.regionFaults.add(fault.id)
  if (
    affected === null ||
    affected.some((region) => region === state.primary || homesOf(layout).includes(region, 1)) ||
    (affected.length > 0 && state.regionFaults.size > 1) ||
    new Set(affected).size > 1
  )
    state.primary = null
}

/** Rejects an action that would not change the primary, because its objectives would be met trivially. */
function noOpActionProblems(
  path: Path,
  { kind, to, wait: isWaitedFor, 'data-set': named = firstDataSet }: ActionSpec,
  runbook: Runbook,
  state: CheckState,
): readonly Problem[] {
  const { primary } = state
  const { objectives, topology } = runbook
  // Only the primary of the first data set is tracked.
  if (named !== firstDataSet) state.primary = null
  if (named !== firstDataSet) return []
  const wanted = kind === 'failback' ? topology.home : kind === 'switchover' ? (to ?? null) : null
  // The result is certain only if the drill waits for the action and no active fault can undo it.
  if (isWaitedFor && state.regionFaults.size === 0) state.primary = wanted
  else if (primary !== null) state.primary = wanted === primary ? primary : null
  if (primary === null || wanted !== primary) return []
  const judged =
    kind === 'failback' ? (['failback-gap', 'failback-failed'] as const) : (['rto', 'rto-first-write'] as const)
  if (judged.every((name) => objectives[name] === undefined)) return []
  const message =
    kind === 'failback'
      ? 'the home region is already the primary at this step. Add an earlier switchover or fault that moves the primary.'
      : `region ${primary} is already the primary at this step. Choose another region.`
  return [{ path, message }]
}

function healProblems(path: Path, id: string, { injected, healed }: CheckState): readonly Problem[] {
  if (!injected.has(id)) {
    const known = [...injected].slice(0, maxListedIds).join(', ') || 'there is none'
    return [
      {
        path,
        message: `there is no fault ${JSON.stringify(id)} to heal at this step. Use the id of an earlier fault (${known}).`,
      },
    ]
  }
  if (healed.has(id)) return [{ path, message: `${id} is already healed. Remove this step.` }]
  healed.add(id)
  return []
}

function disturbs(step: SingleStep): boolean {
  return step.fault !== undefined || step.action !== undefined
}

/** The steady state is measured over several whole seconds after the latest fault or action. */
function tooSoonProblems(path: Path, step: SingleStep, before: SingleStep | null): readonly Problem[] {
  const { event, within = 0 } = step['wait-for'] ?? {}
  if (event !== 'steady' || before === null || !disturbs(before) || within >= minTimeToSteadyMs) return []
  return [
    {
      path: [...path, 'wait-for', 'within'],
      message: `${formatExactMs(within)} is too short to confirm a steady state right after a fault or an action. Use at least ${formatExactMs(minTimeToSteadyMs)}.`,
    },
  ]
}

/** Events that require an earlier fault or operator command. */
const consequences: ReadonlySet<AwaitedEvent> = new Set(['suspected', 'failover-complete', 'write-acked'])

function waitProblems(
  path: Path,
  step: SingleStep,
  { disturbed, moved, isBeside, primary }: CheckState,
  home: string,
): readonly Problem[] {
  const event = step['wait-for']?.event
  if (event === 'home-primary' && !isBeside && primary !== null && primary !== home)
    return [
      {
        path: [...path, 'wait-for', 'event'],
        message: `region ${primary} is the primary at this step, and failback is never automatic. Add an action: failback before home-primary.`,
      },
    ]
  if (event === undefined || !consequences.has(event)) return []
  const at = [...path, 'wait-for', 'event']
  if (isBeside) return []
  if (!disturbed)
    return [{ path: at, message: `nothing before this step can cause ${event}. Add a fault or an action first.` }]
  if (moved || event === 'write-acked' || primary === null) return []
  return [
    {
      path: at,
      message: `no earlier fault affects the primary (region ${primary}), so ${event} cannot happen. Add such a fault or an action first.`,
    },
  ]
}
