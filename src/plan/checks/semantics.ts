// Semantic checks of a runbook: references between steps, steps without effect, and approvals that cannot be given.
import { parseFaultTarget } from '#schema/faults/fault-target.ts'
import { servicesOf } from '#chaos/proof/targets.ts'
import { targetName } from '#schema/topology/service.ts'
import { dataSetsOf, describeStack, recoveryPlanOf } from '#extensions/registry.ts'
import { type FaultSpec, isPermanent } from '#schema/faults/faults.ts'
import type { ActionSpec, AwaitedEvent, Runbook, SingleStep } from '#schema/runbook/runbook.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { faultOf } from '#chaos/library.ts'
import { messageOf } from '#util/errors.ts'
import {
  allLeaves,
  failbackSkipped,
  findSkippedDisturbance,
  type LeafStep,
  mapSteps,
  mayDisturb,
  methodLeaves,
  type Path,
  precedes,
} from '#schema/runbook/runbook-steps.ts'
import { dormantServicesOf, standbyClaims } from '#world/registry.ts'
import { claimOn } from '#schema/faults/claims.ts'
import { loadFromAreas } from '#schema/topology/data-set.ts'
import { conflictWithStack } from '#chaos/conflicts.ts'
import type { Problem } from '#schema/problem.ts'
import { describeExcessLoad } from '../load/operation-limit.ts'
import { casesOf } from '../runbook/cases.ts'
import { durationOf } from '../runbook/duration.ts'
import { requestProblems } from '../runbook/requests.ts'
import { nominalTarget } from '../runbook/role-targets.ts'
import { unknownAmong } from '../topology/site-names.ts'
import { applicabilityProblems } from './applicability.ts'
import { unsupportedInFault } from './capabilities.ts'
import { measurabilityProblems } from './measurability.ts'
import { restoreProblems } from './restore-problems.ts'
import { verifiesProblems } from './verifies-problems.ts'

/** Maximum number of IDs to list in an error message. */
const maxListedIds = 20

interface Permissions {
  readonly canApprove: boolean
  readonly allowExec?: boolean | undefined
}

interface Options extends Permissions {
  readonly rate?: number | undefined
  readonly hasUnplannedSteps?: true
}

/** Assumes that all names in the runbook are valid, and that the stack supports every step that is not skipped. */
export function semanticProblems(runbook: Runbook, options: Options): readonly Problem[] {
  if (runbook.cases === undefined) return methodProblems(runbook, options)
  const ofCases = casesOf(runbook)
    .filter(({ skipped }) => skipped === undefined)
    .flatMap((runbookCase) =>
      methodProblems(runbookCase.runbook, options).map((problem) => ({
        ...problem,
        path: runbookCase.pathInWhole(problem.path),
      })),
    )
  // An objective is valid if any case exercises it. All cases have the same load and rollback, and report the same
  // problems for them, so duplicates are removed.
  const problems = [...allSkippedProblems(runbook), ...applicabilityProblems(runbook), ...ofCases]
  return [...new Map(problems.map((problem) => [JSON.stringify(problem), problem])).values()]
}

function methodProblems(loaded: Runbook, options: Options): readonly Problem[] {
  const unlessSkipped = (step: SingleStep): SingleStep => (step.skipped === undefined ? step : {})
  const runbook = {
    ...loaded,
    method: mapSteps(loaded.method, unlessSkipped),
    rollback: loaded.rollback.map(unlessSkipped),
  }
  const leaves = allLeaves(runbook)
  const rateName = options.rate === undefined ? 'load.rate' : '--rate'
  return [
    ...leaves.flatMap((leaf) => stepProblems(leaf, runbook.topology, options)),
    ...(options.allowExec === true ? [] : requestProblems(runbook)),
    ...allSkippedProblems(loaded),
    ...skippedFailbackProblems(loaded),
    ...idProblems(leaves),
    ...restoreProblems(runbook),
    ...verifiesProblems(runbook),
    ...misfitProblems(leaves, runbook.topology),
    ...uncausedStepProblems(leaves, runbook),
    ...applicabilityProblems(runbook),
    ...loadProblems(runbook, rateName),
    // A drill without planned steps ends before it reaches the limit.
    ...(options.hasUnplannedSteps ? [] : operationLimitProblems(runbook, rateName)),
  ]
}

function allSkippedProblems(runbook: Runbook): readonly Problem[] {
  const first = findSkippedDisturbance(runbook)
  if (first === undefined) return []
  const message = `${first.step.skipped}, so the drill would test nothing. Add a fault that the stack supports.`
  return [{ path: first.path, message }]
}

/** A fault or a command after a failback expects the primary in the home region, and would test something else. */
function skippedFailbackProblems(runbook: Runbook): readonly Problem[] {
  const leaves = methodLeaves(runbook)
  const failback = leaves.find(({ step }) => step.skipped === failbackSkipped)
  if (failback === undefined) return []
  const dependent = leaves.find(
    (leaf) => leaf.step.skipped === undefined && mayDisturb(leaf.step) && precedes(failback, leaf),
  )
  if (dependent === undefined) return []
  return [{ path: dependent.path, message: 'this step follows a failback, and may need it. Omit --skip-failback.' }]
}

/** Checks that each data set gets enough of the load, because each is measured separately. */
function loadProblems(runbook: Runbook, rateName: string): readonly Problem[] {
  const { topology, load } = runbook
  for (const { name, areas } of dataSetsOf(topology)) {
    const part = loadFromAreas(load, areas)
    if (part.from.length === 0) {
      const message = `data set ${name} gets no load from ${load.from.join(', ')}. Add ${areas.join(' or ')} to the list.`
      return [{ path: ['load', 'from'], message }]
    }
    const problems = measurabilityProblems({ ...runbook, load: part }, load, rateName)
    if (problems.length === 0) continue
    if (part.rate === load.rate) return problems
    const note = `data set ${name} gets ${Number(part.rate.toPrecision(3))}/s of the load`
    return problems.map((problem) => ({ ...problem, note }))
  }
  return []
}

function operationLimitProblems(runbook: Runbook, rateName: string): readonly Problem[] {
  const message = describeExcessLoad(runbook.load, durationOf(runbook).minMs, `Lower ${rateName}, or shorten the drill`)
  return message === null ? [] : [{ path: ['load', 'rate'], message }]
}

/** Checks a fault outside a runbook. Problem paths are relative to the fault. */
export function faultSemanticProblems(topology: Topology, fault: FaultSpec): readonly Problem[] {
  const unsupported = unsupportedInFault(topology, fault)
  return unsupported === null ? faultProblems(topology, [], nominalTarget(topology, fault)) : [unsupported]
}

function stepProblems({ path, step }: LeafStep, topology: Topology, permissions: Permissions): readonly Problem[] {
  const problems: Problem[] = []
  if (step.exec !== undefined && step.exec.in === undefined && permissions.allowExec !== true)
    problems.push({
      path: [...path, 'exec'],
      message: `this command would run on the host. Pass --allow-exec${topology.hasNoContainers ? '' : ' to permit it, or name a container with "in"'}.`,
    })
  if (step.fault?.kind === 'command' && permissions.allowExec !== true)
    problems.push({ path: [...path, 'fault'], message: 'this fault runs commands on the host. Pass --allow-exec.' })
  const host = step.exec?.['loses-host']
  if (host !== undefined) {
    const refuse = (message: string) => problems.push({ path: [...path, 'exec', 'loses-host'], message })
    if (path[0] === 'rollback') refuse('a rollback cannot lose a host. Move this step to the method.')
    if (topology.hosts !== 'auto' && !Object.values(topology.hosts ?? {}).includes(host))
      refuse(`no region runs on ${host}. Use a Docker context from the topology's "hosts".`)
  }
  if (step.fault !== undefined) {
    problems.push(...faultProblems(topology, [...path, 'fault'], nominalTarget(topology, step.fault)))
    const fault = faultOf(topology, step.fault.kind)
    const setting = fault.missingSetting?.(topology) ?? null
    // If the fault has an `impliedSetting`, validate.ts adds it to the topology, so its absence is not an error.
    if (setting !== null && fault.impliedSetting === undefined)
      problems.push({
        path: [...path, 'fault', 'kind'],
        message: `${step.fault.kind} needs a topology with ${setting}.`,
      })
  }
  if (step.action !== undefined) problems.push(...actionProblems([...path, 'action'], step.action, topology))
  if (step.manual !== undefined && !permissions.canApprove)
    problems.push({
      path: [...path, 'manual'],
      message: 'nobody can confirm this step. Use an interactive terminal or --skip-manual.',
    })
  return problems
}

function faultProblems(topology: Topology, path: Path, fault: FaultSpec): readonly Problem[] {
  const problems: Problem[] = []
  if (parseFaultTarget(fault.target).form === 'services')
    problems.push(...targetProblems(topology, [...path, 'target'], fault.target))
  for (const { key, expected, found } of faultOf(topology, fault.kind).validate?.(topology, fault) ?? [])
    problems.push({ path: key === null ? path : [...path, key], expected, found })
  return problems
}

function targetProblems(topology: Topology, path: Path, target: string): readonly Problem[] {
  try {
    const names = servicesOf(topology, target).map(targetName)
    const twice = names.find((name, index) => names.indexOf(name) !== index)
    if (twice === undefined) return []
    return [{ path, message: `${twice} appears twice in ${JSON.stringify(target)}. List each service once.` }]
  } catch (error) {
    return [{ path, message: messageOf(error) }]
  }
}

function actionProblems(path: Path, action: ActionSpec, topology: Topology): readonly Problem[] {
  const { regions } = topology
  const { kind, to, 'data-set': dataSet } = action
  const names = dataSetsOf(topology).map(({ name }) => name)
  const unknown = dataSet === undefined ? null : unknownAmong(names, dataSet)
  if (unknown !== null) return [{ path: [...path, 'data-set'], ...unknown }]
  // A rollback skips a switchover to the current primary, so it is valid even with one region.
  if (kind === 'switchover' && regions.length === 1 && path[0] !== 'rollback')
    return [{ path, message: 'a switchover needs at least two regions. Add a region, or remove this step.' }]
  if (kind === 'switchover' && to === undefined)
    return [{ path, message: 'this switchover has no target. Set "to" to the region of the new primary.' }]
  if (kind === 'failback' && to !== undefined)
    return [{ path: [...path, 'to'], message: `a failback always targets the home region. Remove "to: ${to}".` }]
  if (kind === 'failover' && to === topology.home && recoveryPlanOf(topology) !== undefined)
    return [{ path: [...path, 'to'], message: `the recovery plan leaves region ${to}. Fail back instead.` }]
  if (kind === 'failover' && action.force === true)
    return [{ path: [...path, 'force'], message: 'a failover is always forced. Remove "force".' }]
  if (kind !== 'failover' && action['accept-data-loss'])
    return [
      { path: [...path, 'accept-data-loss'], message: `a ${kind} cannot lose data. Use this only on a failover.` },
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

/** Checks that fault IDs are unique, and that each heal step names an earlier fault. */
function* idProblems(leaves: readonly LeafStep[]): Generator<Problem> {
  const injected = new Map<string, LeafStep>()
  const healed = new Set<string>()
  for (const leaf of leaves) {
    const { fault, exec, heal } = leaf.step
    const id = fault?.id ?? exec?.['loses-host']
    if (id !== undefined && !injected.has(id)) injected.set(id, leaf)
    else if (fault !== undefined)
      yield {
        path: [...leaf.path, 'fault', 'id'],
        message: `another fault already has the id ${id}. Choose a unique id.`,
      }
    else if (id !== undefined)
      yield {
        path: [...leaf.path, 'exec', 'loses-host'],
        message: `an earlier fault already has the id ${id}. Lose each host only once.`,
      }
    if (heal === undefined) continue

    const path = [...leaf.path, 'heal']
    const injection = injected.get(heal)
    if (injection === undefined || !precedes(injection, leaf)) {
      const earlier = injected.keys().filter((other) => precedes(injected.get(other)!, leaf))
      const known = [...earlier.take(maxListedIds)].join(', ') || 'there is none'
      const message = `there is no fault ${JSON.stringify(heal)} to heal at this step. Use the id of an earlier fault (${known}).`
      yield { path, message }
      continue
    }
    if (injection.step.fault !== undefined && isPermanent(injection.step.fault))
      yield { path, message: `${heal} is permanent, so its region does not return. Remove this step or "permanent".` }
    // A rollback may heal a fault that the method has already healed.
    if (healed.has(heal) && path[0] !== 'rollback')
      yield { path, message: `${heal} is already healed. Remove this step.` }
    healed.add(heal)
  }
}

/** Whether the fault keeps its target down or cut off. */
function isOutage(topology: Topology, fault: FaultSpec): boolean {
  return faultOf(topology, fault.kind).takesRegion !== undefined || ['partition', 'container-kill'].includes(fault.kind)
}

/** Rejects the steps that do not fit the topology, so that `list` and `run --all` omit their runbooks. */
function* misfitProblems(leaves: readonly LeafStep[], topology: Topology): Generator<Problem> {
  const claims = new Map(standbyClaims(topology))
  // A stack without epochs may fail over between the members of one region.
  const canFailOver = topology.regions.length > 1 || !describeStack(topology).hasEpochs
  // The IDs of the active faults that keep their target down. Other faults, such as a process crash, are not tracked,
  // because even a single region can start a new epoch after them.
  const outages = new Set<string>()
  let hasMoved = false
  for (const { path, step } of leaves) {
    if (step.fault !== undefined && isOutage(topology, step.fault)) outages.add(step.fault.id)
    if (step.heal !== undefined) outages.delete(step.heal)
    for (const dormant of dormantServicesOf(topology))
      if (path[0] === 'method' && step.start?.services.includes(dormant.service))
        claims.delete(claimOn('dead')(dormant))
    const event = step['wait-for']?.event
    if (!canFailOver && outages.size > 0 && (event === 'failover-complete' || event === 'suspected')) {
      const message = `a failover needs at least two regions, but ${topology.home} is the only one. Add a region, or see the region-restart runbook.`
      yield { path: [...path, 'wait-for', 'event'], message }
    }
    if (step.action !== undefined) hasMoved = step.action.kind !== 'failback'
    if (step.fault === undefined || hasMoved) continue
    const conflict = conflictWithStack(topology, claims, nominalTarget(topology, step.fault))
    if (conflict === null) continue
    const message = `${JSON.stringify(step.fault.target)} cannot be targeted: ${conflict}. Choose another target or topology.`
    yield { path: [...path, 'fault', 'target'], message }
  }
}

/** Events that require an earlier fault or operator command. */
const consequences: ReadonlySet<AwaitedEvent> = new Set(['suspected', 'failover-complete', 'write-acked'])

/** Rejects the steps that could succeed trivially because nothing has disturbed the stack yet. */
function* uncausedStepProblems(leaves: readonly LeafStep[], { topology, objectives }: Runbook): Generator<Problem> {
  const disturbances = leaves.filter(({ step }) => mayDisturb(step))
  for (const leaf of leaves) {
    if (disturbances.some((other) => other !== leaf && !precedes(leaf, other))) continue
    const { action, 'wait-for': awaited } = leaf.step
    if (awaited?.event !== undefined && consequences.has(awaited.event)) {
      const message = `nothing before this step can cause ${awaited.event}. Add a fault or an action first.`
      yield { path: [...leaf.path, 'wait-for', 'event'], message }
    }
    if (action === undefined || action.outcomes?.includes('completed') === false) continue
    const path = [...leaf.path, 'action']
    if (action.kind === 'failback' && objectives['failback-failed'] !== undefined) {
      const message =
        'the home region is already the primary at this step. Add an earlier switchover or fault that moves the primary.'
      yield { path, message }
    }
    const staysHome = action.kind === 'switchover' && action.to === topology.home && action['data-set'] === undefined
    if (staysHome && (objectives.rto ?? objectives['rto-first-write']) !== undefined)
      yield { path, message: `region ${topology.home} is already the primary at this step. Choose another region.` }
  }
}
