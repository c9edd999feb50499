// Semantic checks of a runbook: references between steps, steps without effect, and approvals that cannot be given.
import { parseFaultTarget } from '#protocol/fault-target.ts'
import { regionsAffectedBy } from '#chaos/affected-regions.ts'
import { claimsOf } from '#chaos/conflicts.ts'
import { parseOrDefault, servicesOf } from '#chaos/proof/targets.ts'
import { deploymentOf } from '#world/deployment.ts'
import { targetName } from '#protocol/service.ts'
import { stackOf } from '#harness/registry.ts'
import type { FaultSpec } from '#protocol/faults.ts'
import type { Region } from '#protocol/sites.ts'
import type { ActionSpec, AwaitedEvent, Runbook, SingleStep, Step } from '#protocol/runbook.ts'
import type { Topology } from '#protocol/topology.ts'
import { formatExactMs } from '#runtime/exact-ms.ts'
import { faultOf } from '#chaos/library.ts'
import { unsupportedInFault } from './capabilities.ts'
import { faultTimeProblems } from './fault-times.ts'
import { measurabilityProblems } from './measurability.ts'
import { branchesOf, type LeafStep, mapLeaves, mayDisturb, mustSucceed, type Path, rollbackLeaves } from './method.ts'
import type { Problem } from './problems.ts'
import { chooseFirst, hasRole, nominalRoles, nominalTarget, resolveAction } from './role-targets.ts'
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
export function faultSemanticProblems(topology: Topology, fault: FaultSpec): readonly Problem[] {
  const unsupported = unsupportedInFault(topology, fault)
  return unsupported === null
    ? faultProblems(topology, [], nominalTarget(topology, fault), initialState())
    : [unsupported]
}

interface Permissions {
  readonly canApprove: boolean
  readonly allowExec?: boolean | undefined
}

/** Empties skipped steps, and resolves the roles that are certain because no earlier step can have changed them. */
function withKnownTargets(runbook: Runbook): Runbook {
  const { topology } = runbook
  let isInitial = stackOf(topology).runbooks !== undefined
  const resolve = (step: Step): Step => {
    const { fault, action, parallel } = step
    if (step.skipped !== undefined) return {}
    if (parallel !== undefined) return { parallel: mapLeaves(parallel, resolve) }
    const wasInitial = isInitial
    isInitial &&=
      fault === undefined
        ? !mayDisturb(step)
        : fault.background && !(hasRole(fault) && claimsOf(topology, nominalTarget(topology, fault)).length > 0)
    if (action !== undefined && wasInitial && topology.regions.length > 1)
      return { ...step, action: resolveAction(topology, action, nominalRoles(topology), chooseFirst) }
    if (fault === undefined || (hasRole(fault) && (!wasInitial || fault.target.includes('random')))) return step
    return { ...step, fault: nominalTarget(topology, fault) }
  }
  return { ...runbook, method: runbook.method.map(resolve), rollback: runbook.rollback.map(resolve) }
}

/** Assumes that all names in the runbook are valid, and that the stack supports every step that is not skipped. */
export function semanticProblems(loaded: Runbook, permissions: Permissions): readonly Problem[] {
  const runbook = withKnownTargets(loaded)
  const { topology } = runbook
  const rules = stackOf(topology).runbooks
  const problems: Problem[] = []
  if (runbook['abort-when']?.['no-acks-for'] !== undefined && runbook.load.reads === 1)
    problems.push({
      path: ['abort-when', 'no-acks-for'],
      message: 'this needs writes, but load.reads is 1. Lower load.reads.',
    })
  const state = initialState(rules === undefined ? null : topology.home)
  const checkStep = (leaf: LeafStep, before: CheckState): void => {
    problems.push(...stepProblems(leaf, before, runbook, permissions))
  }
  for (const [index, step] of runbook.method.entries()) {
    const path: Path = ['method', index]
    const leavesOf = branchesOf(step, path)
    const branches = leavesOf.map((leaves) => {
      const isBeside = leavesOf.some((others) => others !== leaves && others.some(({ step }) => mayDisturb(step)))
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
  const measurability = (part: Runbook): readonly Problem[] => measurabilityProblems(part, runbook.load)
  return [
    ...problems,
    ...faultTimeProblems(runbook),
    ...(rules?.loadProblems(runbook, measurability) ?? measurability(runbook)),
  ]
}

function stepProblems(
  leaf: LeafStep,
  state: CheckState,
  runbook: Runbook,
  { canApprove, allowExec }: Permissions,
): readonly Problem[] {
  const { path, step, before } = leaf
  const { topology } = runbook
  const problems = [...(stackOf(topology).runbooks?.stepProblems(leaf, runbook, primaryOf(topology, state)) ?? [])]
  if ((step.exec ?? step.http) !== undefined || (step.fault !== undefined && hasRole(step.fault))) state.primary = null
  if (step.exec !== undefined && step.exec.in === undefined && allowExec !== true)
    problems.push({
      path: [...path, 'exec'],
      message: 'this command would run on the host. Pass --allow-exec to permit it, or name a container with "in".',
    })
  const host = step.exec?.['loses-host']
  if (host !== undefined) {
    const refuse = (message: string) => problems.push({ path: [...path, 'exec', 'loses-host'], message })
    if (path[0] === 'rollback') refuse('a rollback cannot lose a host. Move this step to the method.')
    if (state.ids.has(host)) refuse(`an earlier fault already has the id ${host}. Lose each host only once.`)
    if (topology.hosts !== 'auto' && !Object.values(topology.hosts ?? {}).includes(host))
      refuse(`no region runs on ${host}. Use a Docker context from the topology's "hosts".`)
    if (deploymentOf(topology).tmpfsBytes?.(topology))
      refuse('losing the host would erase its database, because topology.disk is kept in memory. Remove "disk".')
    for (const ids of [state.ids, state.injected, state.regionFaults]) ids.add(host)
  }
  if (step.fault !== undefined) {
    const wrong = faultProblems(topology, [...path, 'fault'], nominalTarget(topology, step.fault), state)
    problems.push(...wrong)
    // The effect of an invalid fault is unknown, so assume that it may affect the primary.
    if (wrong.length > 0) state.regionFaults.add(step.fault.id)
    if (wrong.length > 0) state.primary = null
    const topologyProblem = faultOf(topology, step.fault.kind).checkTopology?.(topology) ?? null
    if (topologyProblem !== null) problems.push({ path: [...path, 'fault', 'kind'], ...topologyProblem })
  }
  if (step.action !== undefined) {
    problems.push(...actionProblems([...path, 'action'], step.action, runbook))
    if (problems.length > 0 || step.action.to === 'standby') state.primary = null
    else problems.push(...noOpActionProblems([...path, 'action'], step.action, runbook, state))
  }
  if (step.heal !== undefined) problems.push(...healProblems([...path, 'heal'], step.heal, state))
  state.disturbed ||= mayDisturb(step)
  if (step.heal !== undefined) state.regionFaults.delete(step.heal)
  if (step.fault !== undefined) recordFaultEffect(topology, step.fault, state)
  if (mayDisturb(step)) state.moved = state.isBeside || step.action !== undefined || state.primary === null
  problems.push(...waitProblems(path, step, state, topology.home), ...tooSoonProblems(path, step, before))
  if (step.approve !== undefined && !canApprove)
    problems.push({
      path: [...path, 'approve'],
      message: 'nobody can approve this step. Use an interactive terminal, --yes or --approve-in-dashboard.',
    })
  return problems
}

/** Falls back to the home region if the primary is unknown, because only that region is known to be at full size. */
function primaryOf({ regions, home }: Topology, { primary }: CheckState): Region {
  return regions.find((region) => region === primary) ?? home
}

function faultProblems(
  topology: Topology,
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
    problems.push(...targetProblems(topology, [...path, 'target'], fault.target))
  const handler = faultOf(topology, fault.kind)
  for (const { key, expected, found } of handler.validate?.(topology, fault) ?? [])
    problems.push({ path: key === null ? path : [...path, key], expected, found })
  if (handler.needsFollower === true && fault.target === `region ${primary}`)
    problems.push({
      path: [...path, 'target'],
      message: `${JSON.stringify(fault.target)} is the primary, which receives no WAL. Choose a standby region.`,
    })
  return problems
}

function targetProblems(topology: Topology, path: Path, target: string): readonly Problem[] {
  try {
    const names = servicesOf(topology, target).map(targetName)
    const twice = names.find((name, index) => names.indexOf(name) !== index)
    if (twice === undefined) return []
    return [{ path, message: `${twice} appears twice in ${JSON.stringify(target)}. List each service once.` }]
  } catch (error) {
    const [expected = '', found = ''] = (error as Error).message.split(', found ')
    return [{ path, expected, found }]
  }
}

const dataSetsOf = (topology: Topology) => stackOf(topology).runbooks?.dataSets(topology) ?? []

function actionProblems(path: Path, action: ActionSpec, runbook: Runbook): readonly Problem[] {
  const { regions } = runbook.topology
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
  return outcomeProblems([...path, 'outcomes'], action)
}

function outcomeProblems(path: Path, { kind, force, wait, outcomes }: ActionSpec): readonly Problem[] {
  if (outcomes === undefined) return []
  if (!wait) return [{ path, message: 'the outcome is not checked with "wait: false". Remove one of the two keys.' }]
  if (outcomes.includes('aborted') && (kind === 'failover' || force === true))
    return [{ path, message: 'a failover or forced move is never aborted. Remove "aborted".' }]
  return []
}

/** Marks the primary as unknown if the fault affects it, the home of another data set, or a second region. */
function recordFaultEffect(topology: Topology, fault: FaultSpec, state: CheckState): void {
  const affected = hasRole(fault)
    ? null
    : parseOrDefault<readonly Region[] | null>(() => regionsAffectedBy(topology, fault), null)
  if (affected === null || affected.length > 0) state.regionFaults.add(fault.id)
  if (
    affected === null ||
    affected.some(
      (region) =>
        region === state.primary ||
        dataSetsOf(topology)
          .slice(1)
          .some(({ home }) => home === region),
    ) ||
    (affected.length > 0 && state.regionFaults.size > 1) ||
    new Set(affected).size > 1
  )
    state.primary = null
}

/** Rejects an action that would not change the primary, because its objectives would be met trivially. */
function noOpActionProblems(path: Path, action: ActionSpec, runbook: Runbook, state: CheckState): readonly Problem[] {
  const { kind, to, 'data-set': named } = action
  const { primary } = state
  const { objectives, topology } = runbook
  if (action.outcomes?.includes('completed') === false) return []
  // Only the primary of the first data set is tracked.
  if (named !== undefined && named !== dataSetsOf(topology)[0]?.name) {
    state.primary = null
    return []
  }
  const wanted = kind === 'failback' ? topology.home : kind === 'switchover' ? (to ?? null) : null
  // The result is certain only if the drill waits for the action and no active fault can undo it.
  if (mustSucceed(action) && state.regionFaults.size === 0) state.primary = wanted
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

/** The steady state is measured over several whole seconds after the latest fault or action. */
function tooSoonProblems(path: Path, step: SingleStep, before: SingleStep | null): readonly Problem[] {
  const { event, within = 0 } = step['wait-for'] ?? {}
  if (event !== 'steady' || before === null || !mayDisturb(before) || within >= minTimeToSteadyMs) return []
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
