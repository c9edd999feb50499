// What a schema can't say of a runbook: references between steps, what has no effect, and what needs a person.
import { readTarget } from '#protocol/fault-target.ts'
import { regionsHit } from '#chaos/hits.ts'
import { standbyConflict } from '#chaos/holds.ts'
import { handlerOf } from '#chaos/library.ts'
import { nameOf, servicesOf, unlessUnread } from '#chaos/proof/targets.ts'
import { dataSetsOf, firstDataSet, homesOf } from '#protocol/data-set.ts'
import type { FaultSpec } from '#protocol/faults.ts'
import { hasObjectStores, type Layout, otherRegions } from '#protocol/layout.ts'
import { usualPattern } from '#protocol/patterns/patterns.ts'
import type { Region } from '#protocol/sites.ts'
import type { ActionSpec, AwaitedEvent, Runbook, SingleStep } from '#protocol/runbook.ts'
import { demandProblems } from './demands.ts'
import { disksTaken } from './disks-taken.ts'
import { exactMs } from '#runtime/exact-ms.ts'
import { faultTimeProblems } from './fault-times.ts'
import { branchesOf, rollbackLeaves, type Leaf, type Path } from './method.ts'
import { ofEachHome, unusedHomes } from './pattern-problems.ts'
import type { Problem } from './problems.ts'
import { loadProblems } from './room.ts'
import { steadyTakesMs } from './spans.ts'

/** Ids that an error names. */
const mostNamed = 20

/** What the steps so far have done. */
interface Past {
  /** Of the whole runbook. */
  readonly ids: Set<string>
  readonly healed: Set<string>
  /** What surely lies before the step: other branches of a parallel step may be late. */
  readonly injected: Set<string>
  disturbed: boolean
  /** Faults that are not healed and hit a region. */
  readonly hitting: Set<string>
  /** Who is primary, as far as orders alone have moved the role; null: a fault may have. */
  primary: string | null
  /** The last fault or order may have moved the role, or one of another branch may at any time. */
  moved: boolean
  readonly isBeside: boolean
}

const nothingDone = (primary: string | null = null): Past => ({
  ids: new Set(),
  healed: new Set(),
  injected: new Set(),
  disturbed: false,
  hitting: new Set(),
  primary,
  moved: false,
  isBeside: false,
})

/** Of a fault that stands in no runbook; paths begin in the fault. */
export function meaningProblemsOfFault(layout: Layout, fault: FaultSpec): readonly Problem[] {
  return faultProblems(layout, [], fault, nothingDone())
}

/** Of one whose sites are all known. @param canApprove false: there is neither a terminal nor `--yes` nor `--approve-in-dashboard` */
export function meaningProblems(runbook: Runbook, canApprove: boolean): readonly Problem[] {
  const { topology } = runbook
  const problems: Problem[] = [...unusedHomes(runbook)]
  if (topology.app !== null && runbook.load.workload !== 'set')
    problems.push({
      path: ['load', 'workload'],
      expected: 'expected set where topology.app is an app of your own: it need not answer anything else',
      found: runbook.load.workload,
    })
  if (runbook['abort-when']?.['no-acks-for'] !== undefined && runbook.load.reads === 1)
    problems.push({
      path: ['abort-when', 'no-acks-for'],
      expected: 'expected a load that writes',
      found: 'load.reads: 1',
    })
  const past = nothingDone(topology.home)
  const look = (leaf: Leaf, before: Past): void => {
    problems.push(...stepProblems(leaf, before, runbook, canApprove))
  }
  for (const [index, step] of runbook.method.entries()) {
    const path: Path = ['method', index]
    const leavesOf = branchesOf(step, path)
    const branches = leavesOf.map((leaves) => {
      const isBeside = leavesOf.some((others) => others !== leaves && others.some(({ step }) => disturbs(step)))
      const own: Past = { ...past, injected: new Set(past.injected), hitting: new Set(past.hitting), isBeside }
      for (const leaf of leaves) look(leaf, own)
      return own
    })
    for (const branch of branches) {
      for (const id of branch.injected) past.injected.add(id)
      for (const id of branch.hitting) past.hitting.add(id)
      past.disturbed ||= branch.disturbed
      if (branch.disturbed) Object.assign(past, { primary: null, moved: true })
    }
    if (step.parallel === undefined) look({ path, at: '', step, before: runbook.method[index - 1] ?? null }, past)
  }
  // A rollback may find a fault healed already, or not injected yet.
  for (const leaf of rollbackLeaves(runbook)) look(leaf, { ...past, healed: new Set(), primary: null })
  return [
    ...problems,
    ...faultTimeProblems(runbook),
    ...ofEachHome(runbook, (share) => demandProblems(share, runbook.load)),
    ...loadProblems(runbook),
  ]
}

function stepProblems(
  { path, step, before }: Leaf,
  past: Past,
  runbook: Runbook,
  canApprove: boolean,
): readonly Problem[] {
  const { topology } = runbook
  const problems: Problem[] = []
  if (step.fault !== undefined) {
    const wrong = faultProblems(topology, [...path, 'fault'], step.fault, past)
    const conflict = standbyConflict(topology, otherRegions(topology, primaryOf(topology, past)), step.fault)
    if (conflict !== null)
      problems.push({
        path: [...path, 'fault', 'target'],
        expected: `expected a target at full size, or pattern: ${usualPattern}`,
        found: `${JSON.stringify(step.fault.target)}: ${conflict}`,
      })
    problems.push(...wrong)
    // Of one that can't be it is not known whom it would hit.
    if (wrong.length > 0) past.hitting.add(step.fault.id)
    if (wrong.length > 0) past.primary = null
    const lacking = handlerOf(step.fault.kind).lacks?.(topology) ?? null
    if (lacking !== null) problems.push({ path: [...path, 'fault', 'kind'], ...lacking })
  }
  if (step.action !== undefined) {
    const wrong = actionProblems([...path, 'action'], step.action, runbook)
    if (wrong.length > 0) past.primary = null
    problems.push(...wrong)
    if (wrong.length === 0) problems.push(...idleOrderProblems([...path, 'action'], step.action, runbook, past))
  }
  if (step.heal !== undefined) problems.push(...healProblems([...path, 'heal'], step.heal, past))
  past.disturbed ||= disturbs(step)
  if (step.heal !== undefined) past.hitting.delete(step.heal)
  if (step.fault !== undefined) noteHit(topology, step.fault, past)
  if (disturbs(step)) past.moved = past.isBeside || step.action !== undefined || past.primary === null
  problems.push(...waitProblems(path, step, past, topology.home), ...tooSoonProblems(path, step, before))
  if (step.approve !== undefined && !canApprove)
    problems.push({
      path: [...path, 'approve'],
      expected: 'expected a terminal to ask at, or --yes, or --approve-in-dashboard',
      found: 'none of these',
    })
  return problems
}

/** Where a fault may have moved the role, home is the one region that is known to be at full size. */
function primaryOf({ regions, home }: Runbook['topology'], { primary }: Past): Region {
  return regions.find((region) => region === primary) ?? home
}

function faultProblems(
  layout: Layout,
  path: Path,
  fault: FaultSpec,
  { ids, injected, primary }: Past,
): readonly Problem[] {
  const problems: Problem[] = []
  if (ids.has(fault.id))
    problems.push({
      path: [...path, 'id'],
      expected: 'expected a fault id of its own',
      found: `${fault.id} a second time`,
    })
  ids.add(fault.id)
  injected.add(fault.id)
  if (readTarget(fault.target).form === 'services')
    problems.push(...targetProblems(layout, [...path, 'target'], fault.target))
  if ('class' in fault && fault.class === 'objects' && !hasObjectStores(layout))
    problems.push({
      path: [...path, 'class'],
      expected: 'expected topology.backups or topology.attachments for links of this class',
      found: 'no object stores',
    })
  const handler = handlerOf(fault.kind)
  for (const { key, expected, found } of handler.flaws?.(layout, fault) ?? [])
    problems.push({ path: key === null ? path : [...path, key], expected, found })
  if (handler.needsFollower === true && fault.target === `region ${primary}`)
    problems.push({
      path: [...path, 'target'],
      expected: 'expected a region that follows: no WAL reaches the primary',
      found: JSON.stringify(fault.target),
    })
  return problems
}

function targetProblems(layout: Layout, path: Path, target: string): readonly Problem[] {
  try {
    const names = servicesOf(layout, target).map(nameOf)
    const twice = names.find((name, index) => names.indexOf(name) !== index)
    if (twice === undefined) return []
    return [{ path, expected: 'expected each service once', found: `${twice} twice in ${JSON.stringify(target)}` }]
  } catch (error) {
    const [expected = '', found = ''] = (error as Error).message.split(', saw ')
    return [{ path, expected, found }]
  }
}

function actionProblems(path: Path, action: ActionSpec, runbook: Runbook): readonly Problem[] {
  const { commit, regions } = runbook.topology
  const mayLose = commit === 'async' || disksTaken(runbook).size > 0
  const { kind, to, 'data-set': named } = action
  const names = dataSetsOf(runbook.topology).map(({ name }) => name)
  if (named !== undefined && !names.includes(named))
    return [
      { path: [...path, 'data-set'], expected: `expected one of ${names.join(', ')}`, found: JSON.stringify(named) },
    ]
  // A rollback leaves out what is there already, as a failback does where the role can only be at home.
  if (kind === 'switchover' && regions.length === 1 && path[0] !== 'rollback')
    return [{ path, expected: 'expected two regions at least for a switchover', found: `one (${regions.join()})` }]
  if (kind === 'switchover' && to === undefined)
    return [{ path, expected: 'expected "to" with the region that shall be primary', found: 'none' }]
  if (kind === 'failback' && to !== undefined)
    return [{ path: [...path, 'to'], expected: 'expected no "to": a failback goes home', found: JSON.stringify(to) }]
  if (action['accept-data-loss'] && (kind !== 'failover' || !mayLose))
    return [
      {
        path: [...path, 'accept-data-loss'],
        expected:
          'expected it with a failover in commit: async, or where a Postgres loses its disk: nothing else may lose data',
        found: `${kind} in commit: ${commit}`,
      },
    ]
  return []
}

/** A fault of another region leaves the role where it is, unless a second region is hit as well, or another data set is at home there. */
function noteHit(layout: Runbook['topology'], fault: FaultSpec, past: Past): void {
  const hit = unlessUnread<readonly Region[] | null>(() => regionsHit(layout, fault), null)
  if (hit === null || hit.length > 0) past.hitting.add(fault.id)
  if (
    hit === null ||
    hit.some((region) => region === past.primary || homesOf(layout).includes(region, 1)) ||
    (hit.length > 0 && past.hitting.size > 1) ||
    new Set(hit).size > 1
  )
    past.primary = null
}

/** An order that moves nothing has no figures: what is demanded of it would be met by nothing. */
function idleOrderProblems(
  path: Path,
  { kind, to, wait: isWaitedFor, 'data-set': named = firstDataSet }: ActionSpec,
  runbook: Runbook,
  past: Past,
): readonly Problem[] {
  const { primary } = past
  const { objectives, topology } = runbook
  // Only where the first data set is primary is followed here.
  if (named !== firstDataSet) past.primary = null
  if (named !== firstDataSet) return []
  const wanted = kind === 'failback' ? topology.home : kind === 'switchover' ? (to ?? null) : null
  // An order that was waited for has been done, and nothing that is in force undoes it.
  if (isWaitedFor && past.hitting.size === 0) past.primary = wanted
  else if (primary !== null) past.primary = wanted === primary ? primary : null
  if (primary === null || wanted !== primary) return []
  const judged =
    kind === 'failback' ? (['failback-gap', 'failback-failed'] as const) : (['rto', 'rto-first-write'] as const)
  if (judged.every((name) => objectives[name] === undefined)) return []
  const expected =
    kind === 'failback'
      ? 'expected a switchover before a failback, or a fault that takes the role away: it is at home'
      : `expected another region than ${primary}, which is primary by then`
  return [{ path, expected, found: kind === 'failback' ? 'none' : `to: ${String(to)}` }]
}

function healProblems(path: Path, id: string, { injected, healed }: Past): readonly Problem[] {
  if (!injected.has(id)) {
    const known = [...injected].slice(0, mostNamed).join(', ') || 'there is none'
    return [{ path, expected: `expected the id of a fault injected before (${known})`, found: JSON.stringify(id) }]
  }
  if (healed.has(id)) return [{ path, expected: 'expected each fault to be healed once', found: `${id} a second time` }]
  healed.add(id)
  return []
}

function disturbs(step: SingleStep): boolean {
  return step.fault !== undefined || step.action !== undefined
}

/** Steady is what was so for whole seconds, all of them after the last fault or order. */
function tooSoonProblems(path: Path, step: SingleStep, before: SingleStep | null): readonly Problem[] {
  const { event, within = 0 } = step['wait-for'] ?? {}
  if (event !== 'steady' || before === null || !disturbs(before) || within >= steadyTakesMs) return []
  const expected = `expected ${exactMs(steadyTakesMs)} or more right after a fault or an action`
  return [{ path: [...path, 'wait-for', 'within'], expected, found: exactMs(within) }]
}

/** What can only be seen after something was done. */
const consequences: ReadonlySet<AwaitedEvent> = new Set(['suspected', 'failover-complete', 'write-acked'])

function waitProblems(
  path: Path,
  step: SingleStep,
  { disturbed, moved, isBeside, primary }: Past,
  home: string,
): readonly Problem[] {
  const event = step['wait-for']?.event
  if (event === 'home-primary' && !isBeside && primary !== null && primary !== home)
    return [
      {
        path: [...path, 'wait-for', 'event'],
        expected: 'expected an action: failback before home-primary: the role goes home by order alone',
        found: `region ${primary}, which is primary by then`,
      },
    ]
  if (event === undefined || !consequences.has(event)) return []
  const at = [...path, 'wait-for', 'event']
  if (isBeside) return []
  if (!disturbed) return [{ path: at, expected: `expected a fault or an action before ${event}`, found: 'none' }]
  if (moved || event === 'write-acked' || primary === null) return []
  return [
    {
      path: at,
      expected: `expected a fault that hits the primary (region ${primary}), or an order, before ${event}`,
      found: 'one that leaves the role where it is',
    },
  ]
}
