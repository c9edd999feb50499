// Static checks of fault timing: faults that expire before their heal step, and the effects of overlapping faults.
import { regionInTarget } from '#protocol/fault-target.ts'
import { claimsOf, conflictBetween } from '#chaos/conflicts.ts'
import { type Link, parseOrDefault } from '#chaos/proof/targets.ts'
import { stackOf } from '#harness/registry.ts'
import { type FaultSpec, isPermanent } from '#protocol/faults.ts'
import { sitesOf } from '#protocol/layout.ts'
import type { Runbook } from '#protocol/runbook.ts'
import { type LinkClass, linkClasses, type Region } from '#protocol/sites.ts'
import type { Topology } from '#protocol/topology.ts'
import { formatExactMs } from '#runtime/exact-ms.ts'
import { faultOf } from '#chaos/library.ts'
import { rollbackLeaves } from './method.ts'
import type { Problem } from './problems.ts'
import { hasRole } from './role-targets.ts'
import { isBefore, type PlacedStep, rowsOf, spanBetween, spanOf, type StepRow } from './spans.ts'

interface PlacedFault {
  readonly placed: PlacedStep
  readonly fault: FaultSpec
}

export function faultTimeProblems(runbook: Runbook): readonly Problem[] {
  const rows = rowsOf(runbook)
  const all = rows.flat(2)
  const heals = Map.groupBy(all, ({ leaf }) => leaf.step.heal)
  const ends = faultsIn(all).flatMap((each) => endProblems(rows, each, heals.get(each.fault.id) ?? []))
  ends.push(...faultsIn(all).flatMap((each) => permanenceProblems(runbook, all, each)))
  // A heal step with an unknown ID is reported elsewhere. It makes the set of active faults uncertain.
  const ids = new Set<string | undefined>(faultsIn(all).map(({ fault }) => fault.id))
  const isOpen = [...heals.keys()].some((id) => id !== undefined && !ids.has(id))
  const isUnpredictable = all.some(
    ({ leaf: { step } }) => step.exec !== undefined || (step.fault !== undefined && hasRole(step.fault)),
  )
  return isOpen || isUnpredictable ? ends : [...ends, ...activeFaultProblems(rows, runbook)]
}

function faultsIn(all: readonly PlacedStep[]): readonly PlacedFault[] {
  return all.flatMap((placed) => {
    const { fault } = placed.leaf.step
    return fault === undefined ? [] : [{ placed, fault }]
  })
}

/** A fault must not expire before its heal step, or the drill would measure an interval without the fault. */
function endProblems(
  rows: readonly StepRow[],
  { placed, fault }: PlacedFault,
  heals: readonly PlacedStep[],
): readonly Problem[] {
  const plannedMs = fault.for
  const heal = heals.find((each) => isBefore(placed, each))
  if (plannedMs === undefined || heal === undefined) return []
  const { minMs, approval } = spanBetween(rows, placed, heal)
  const path = [...placed.leaf.path, 'fault', 'for']
  const without = 'omit "for" to keep the fault active until it is healed'
  if (approval !== null)
    return [
      {
        path,
        message: `the fault lasts ${formatExactMs(plannedMs)} and could expire during the approval at ${approval.at}, before its heal step (${heal.leaf.at}). To avoid this, ${without}.`,
      },
    ]
  if (minMs === 0 || plannedMs > minMs) return []
  return [
    {
      path,
      message: `the fault lasts ${formatExactMs(plannedMs)}, but its heal step (${heal.leaf.at}) is at least ${formatExactMs(minMs)} later. Make it longer, or ${without}.`,
    },
  ]
}

function permanenceProblems(runbook: Runbook, all: readonly PlacedStep[], { placed, fault }: PlacedFault): Problem[] {
  if (!isPermanent(fault)) return []
  const later = [...all.filter((step) => isBefore(placed, step)).map(({ leaf }) => leaf), ...rollbackLeaves(runbook)]
  const message = `${fault.id} is permanent, so its region does not return. Remove this step or "permanent".`
  return later
    .filter(({ step }) => step.heal === fault.id || step['wait-for']?.event === 'resynced')
    .map(({ path }) => ({ path, message }))
}

function healedIn(branch: readonly PlacedStep[]): ReadonlySet<string | undefined> {
  return new Set(branch.map(({ leaf }) => leaf.step.heal))
}

/** Whether the fault has certainly expired by the given step. Never true for steps in parallel branches. */
function isOver(rows: readonly StepRow[], { fault, placed }: PlacedFault, by: PlacedStep): boolean {
  return fault.for !== undefined && isBefore(placed, by) && spanBetween(rows, placed, by).minMs >= fault.for
}

/** Checks each step against the faults active at that point, ignoring faults that a parallel branch heals. */
function activeFaultProblems(rows: readonly StepRow[], runbook: Runbook): readonly Problem[] {
  const { topology } = runbook
  const problems: Problem[] = []
  let active: readonly PlacedFault[] = []
  for (const row of rows) {
    const healed = healedIn(row.flat())
    for (const branch of row) {
      const healedHere = healedIn(branch)
      let own = active.filter(({ fault }) => !healed.has(fault.id) || healedHere.has(fault.id))
      for (const placed of branch) {
        const [startedFault] = faultsIn([placed])
        own = own.filter((each) => each.fault.id !== placed.leaf.step.heal && !isOver(rows, each, placed))
        const lasting = faultsActiveThrough(rows, own, placed)
        if (startedFault === undefined)
          problems.push(...(stackOf(topology).runbooks?.blockedStepProblems(placed.leaf, lasting, runbook) ?? []))
        else {
          problems.push(
            ...overlapProblems(topology, startedFault, own, lasting),
            ...unverifiableFaultProblems(topology, startedFault, own, lasting),
          )
          own = [...own, startedFault]
        }
      }
    }
    const injected = row.map((branch) => faultsIn(branch).filter(({ fault }) => !healed.has(fault.id)))
    active = active.filter(({ fault }) => !healed.has(fault.id))
    // Faults from different branches overlap if they are still active when the parallel step ends.
    for (const [index, branch] of injected.entries()) {
      const others = [...active, ...injected.slice(0, index).flat()]
      const faults = others.map(({ fault }) => fault)
      if (row.length > 1) for (const each of branch) problems.push(...overlapProblems(topology, each, others, faults))
    }
    active = [...active, ...injected.flat()]
  }
  const reported = new Set<string>()
  return problems.filter(({ path }) => !reported.has(path.join('.')) && reported.add(path.join('.')))
}

/** The region that the fault takes down entirely; null if there is none. */
export function lostRegion(topology: Topology, { kind, target }: Pick<FaultSpec, 'kind' | 'target'>): string | null {
  return faultOf(topology, kind).takesRegion !== undefined ? regionInTarget(target) : null
}

/** Whether a link fault cannot be verified because each of its links has an endpoint in a region that is down. */
export function isUnverifiable(
  topology: Topology,
  { kind, target }: Pick<FaultSpec, 'kind' | 'target'>,
  downRegions: readonly string[],
): boolean {
  const links = faultOf(topology, kind).verifiedOn?.(topology, target) ?? []
  return links.length > 0 && links.every(({ from, to }) => downRegions.includes(from) || downRegions.includes(to))
}

/** The faults that are certain to remain active until the given step has finished. */
function faultsActiveThrough(
  rows: readonly StepRow[],
  others: readonly PlacedFault[],
  until: PlacedStep,
): readonly FaultSpec[] {
  return others
    .filter(({ placed, fault }) => {
      if (fault.for === undefined) return true
      if (!isBefore(placed, until)) return false
      const { maxMs, approval } = spanBetween(rows, placed, until)
      return approval === null && fault.for > maxMs + spanOf(until.leaf).maxMs
    })
    .map(({ fault }) => fault)
}

function unverifiableFaultProblems(
  topology: Topology,
  { placed, fault }: PlacedFault,
  others: readonly PlacedFault[],
  lasting: readonly FaultSpec[],
): readonly Problem[] {
  const path = [...placed.leaf.path, 'fault', 'target']
  const found = JSON.stringify(fault.target)
  const downRegions = [
    ...new Set(others.map((each) => lostRegion(topology, each.fault)).filter((region) => region !== null)),
  ]
  if (isUnverifiable(topology, fault, downRegions))
    return [
      {
        path,
        message: `a fault on ${found} cannot be verified while ${downRegions.join(', ')} ${downRegions.length === 1 ? 'is' : 'are'} down. Choose a link between running sites.`,
      },
    ]
  const stopped = parseOrDefault(() => faultOf(topology, fault.kind).requiredContainers?.(topology, fault) ?? [], [])
  if (stopped.length === 0 || !stopped.every((name) => isStopped(topology, name, lasting))) return []
  return [
    {
      path,
      message: `${found} is stopped or paused at this step. Heal it first, or choose a running target.`,
    },
  ]
}

/** @param name a host name such as `app.a` */
export function isStopped(topology: Topology, name: string, faults: readonly FaultSpec[]): boolean {
  const stopping: readonly string[] = [`dead:${name}`, `paused:${name}`]
  return faults.some((fault) => claimsOf(topology, fault).some((claim) => stopping.includes(claim)))
}

/** Whether the link is cut in at least one direction, which is enough to break a connection. */
export function isCut(topology: Topology, link: Link, faults: readonly FaultSpec[], linkClass: LinkClass): boolean {
  return faults.some((fault) =>
    (faultOf(topology, fault.kind).cuts?.(topology, fault, linkClass) ?? []).some(
      ({ from, to }) => (from === link.from && to === link.to) || (from === link.to && to === link.from),
    ),
  )
}

export function takesAllRegionsDown(topology: Topology, faults: readonly FaultSpec[]): boolean {
  return topology.regions.every((region) => isGone(topology, region, faults))
}

/** Whether a region appears lost to the others: its main services are stopped or paused, or it is fully isolated. */
function isGone(topology: Topology, region: Region, faults: readonly FaultSpec[]): boolean {
  const isServiceStopped = (service: string): boolean => isStopped(topology, `${service}.${region}`, faults)
  const isDown =
    stackOf(topology).runbooks?.isRegionDown(isServiceStopped) ??
    faults.some((each) => lostRegion(topology, each) === region)
  const isAlone = (): boolean =>
    sitesOf(topology).every((site) => {
      const link = { from: region, to: site }
      return site === region || linkClasses.every((each) => isCut(topology, link, faults, each))
    })
  return isDown || isAlone()
}

/** Checks a new fault against the faults that are already active. */
function overlapProblems(
  topology: Topology,
  { placed, fault }: PlacedFault,
  others: readonly PlacedFault[],
  lasting: readonly FaultSpec[],
): readonly Problem[] {
  const path = [...placed.leaf.path, 'fault', 'target']
  // Two faults must not claim the same resource, because healing one would undo the other.
  for (const { fault: other } of others) {
    const conflict = conflictBetween(topology, other, fault)
    if (conflict === null) continue
    const until =
      other.for === undefined ? '' : ` (${other.id} lasts ${formatExactMs(other.for)} and may still be active)`
    return [{ path, message: `${conflict}${until}.` }]
  }
  const all = [...lasting, fault]
  // Losing every region is valid in two kinds of drill: recovery from total disk loss, and a single-region restart.
  const { destroysDisks: takesDisks } = faultOf(topology, fault.kind)
  if (takesDisks === true || topology.regions.length === 1 || !takesAllRegionsDown(topology, all)) return []
  const lost = all.filter(
    (each) =>
      !takesAllRegionsDown(
        topology,
        all.filter((other) => other !== each),
      ),
  )
  return [
    {
      path,
      message: `regions ${topology.regions.join(', ')} would all be down at once (${lost.map(({ id }) => id).join(', ')}). Keep one available for a failover.`,
    },
  ]
}
