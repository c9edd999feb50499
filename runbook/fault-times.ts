// Static checks of fault timing: faults that expire before their heal step, and the effects of overlapping faults.
import { regionInTarget } from '#protocol/fault-target.ts'
import { conflictBetween, claimsOf } from '#chaos/conflicts.ts'
import { handlerOf } from '#chaos/library.ts'
import { type Link, parseOrDefault } from '#chaos/proof/targets.ts'
import type { FaultSpec } from '#protocol/faults.ts'
import { electorateOf, type Layout, majorityOf, sitesOf } from '#protocol/layout.ts'
import type { AwaitedEvent, Runbook } from '#protocol/runbook.ts'
import { type Area, type LinkClass, linkClasses, type Region } from '#protocol/sites.ts'
import { steeringModes } from '#protocol/steering.ts'
import { isPair, writeQuorumSize } from '#protocol/topology.ts'
import { spellNumber } from '#runtime/spell-number.ts'
import { formatExactMs } from '#runtime/exact-ms.ts'
import { allLeaves, type LeafStep } from './method.ts'
import type { Problem } from './problems.ts'
import { spanBetween, isBefore, rowsOf, spanOf, type PlacedStep, type StepRow } from './spans.ts'

interface PlacedFault {
  readonly placed: PlacedStep
  readonly fault: FaultSpec
}

export function faultTimeProblems(runbook: Runbook): readonly Problem[] {
  const rows = rowsOf(runbook)
  const all = rows.flat(2)
  const heals = Map.groupBy(all, ({ leaf }) => leaf.step.heal)
  const ends = faultsIn(all).flatMap((each) => endProblems(rows, each, heals.get(each.fault.id) ?? []))
  // A heal step with an unknown ID is reported elsewhere. It makes the set of active faults uncertain.
  const ids = new Set<string | undefined>(faultsIn(all).map(({ fault }) => fault.id))
  const isOpen = [...heals.keys()].some((id) => id !== undefined && !ids.has(id))
  return isOpen ? ends : [...ends, ...activeFaultProblems(rows, runbook)]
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
        if (startedFault === undefined) problems.push(...blockedStepProblems(placed.leaf, lasting, runbook))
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
export function lostRegion({ kind, target }: Pick<FaultSpec, 'kind' | 'target'>): string | null {
  return handlerOf(kind).takesRegion !== undefined ? regionInTarget(target) : null
}

/** Whether a link fault cannot be verified because each of its links has an endpoint in a region that is down. */
export function isUnverifiable(
  layout: Layout,
  { kind, target }: Pick<FaultSpec, 'kind' | 'target'>,
  downRegions: readonly string[],
): boolean {
  const links = handlerOf(kind).verifiedOn?.(layout, target) ?? []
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
  layout: Layout,
  { placed, fault }: PlacedFault,
  others: readonly PlacedFault[],
  lasting: readonly FaultSpec[],
): readonly Problem[] {
  const path = [...placed.leaf.path, 'fault', 'target']
  const found = JSON.stringify(fault.target)
  const downRegions = [...new Set(others.map((each) => lostRegion(each.fault)).filter((region) => region !== null))]
  if (isUnverifiable(layout, fault, downRegions))
    return [
      {
        path,
        message: `a fault on ${found} cannot be verified while ${downRegions.join(', ')} ${downRegions.length === 1 ? 'is' : 'are'} down. Choose a link between running sites.`,
      },
    ]
  const stopped = parseOrDefault(() => handlerOf(fault.kind).requiredContainers?.(layout, fault) ?? [], [])
  if (stopped.length === 0 || !stopped.every((name) => isStopped(layout, name, lasting))) return []
  return [
    {
      path,
      message: `${found} is stopped or paused at this step. Heal it first, or choose a running target.`,
    },
  ]
}

/** @param name a host name such as `app.a` */
function isStopped(layout: Layout, name: string, faults: readonly FaultSpec[]): boolean {
  const stopping: readonly string[] = [`dead:${name}`, `paused:${name}`]
  return faults.some((fault) => claimsOf(layout, fault).some((claim) => stopping.includes(claim)))
}

/** Whether the link is cut in at least one direction, which is enough to break a connection. */
function isCut(layout: Layout, link: Link, faults: readonly FaultSpec[], linkClass: LinkClass): boolean {
  return faults.some((fault) =>
    (handlerOf(fault.kind).cuts?.(layout, fault, linkClass) ?? []).some(
      ({ from, to }) => (from === link.from && to === link.to) || (from === link.to && to === link.from),
    ),
  )
}

/** Whether a region's app or gate is stopped or paused. */
function isServiceStopped(layout: Layout, region: Region, faults: readonly FaultSpec[]): boolean {
  return ['app', 'gate'].some((each) => isStopped(layout, `${each}.${region}`, faults))
}

/** The load-generating areas that cannot reach any app. */
function unservedAreas({ load, topology }: Runbook, faults: readonly FaultSpec[]): readonly Area[] {
  const serving = topology.regions.filter((region) => !isServiceStopped(topology, region, faults))
  const { carriedBy } = steeringModes[topology.steering]
  return load.from.filter(
    (area) =>
      (carriedBy !== null && isStopped(topology, `${carriedBy}.${area}`, faults)) ||
      serving.every((region) => isCut(topology, { from: area, to: region }, faults, 'app')),
  )
}

export function takesAllRegionsDown(layout: Layout, faults: readonly FaultSpec[]): boolean {
  return layout.regions.every((region) => isGone(layout, region, faults))
}

/** Whether a region appears lost to the others: its main services are stopped or paused, or it is fully isolated. */
function isGone(layout: Layout, region: Region, faults: readonly FaultSpec[]): boolean {
  const parts = ['postgres', 'etcd', 'controller']
  const isDown =
    isServiceStopped(layout, region, faults) && parts.every((each) => isStopped(layout, `${each}.${region}`, faults))
  const isAlone = (): boolean =>
    sitesOf(layout).every((site) => {
      const link = { from: region, to: site }
      return site === region || linkClasses.every((each) => isCut(layout, link, faults, each))
    })
  return isDown || isAlone()
}

/** The regions in which the service is stopped, paused or cut off from the majority. */
function unavailableRegions(
  layout: Layout,
  service: 'postgres' | 'etcd',
  lasting: readonly FaultSpec[],
): readonly Region[] {
  const regions = service === 'etcd' ? electorateOf(layout) : layout.regions
  const linkClass = service === 'etcd' ? 'control' : 'postgres'
  const running = regions.filter((region) => !isStopped(layout, `${service}.${region}`, lasting))
  // For each possible leader, the members that can reach it.
  const sides = running.map((leader) =>
    running.filter((other) => other === leader || !isCut(layout, { from: leader, to: other }, lasting, linkClass)),
  )
  // If fewer than a majority are running, do not also report the running members as cut off.
  const minGroupSize = Math.min(majorityOf(layout), running.length)
  const fit = new Set(sides.filter((side) => side.length >= minGroupSize).flat())
  return regions.filter((region) => !fit.has(region))
}

/** Rejects steps that cannot succeed while the given faults are active. */
function blockedStepProblems(
  { path, step }: LeafStep,
  lasting: readonly FaultSpec[],
  runbook: Runbook,
): readonly Problem[] {
  if (path[0] === 'rollback') return []
  const { topology, load, 'steady-state-hypothesis': steady } = runbook
  const { regions, home, commit } = topology
  const majority = majorityOf(topology)
  const event = step['wait-for']?.event
  const { action } = step
  const unfit = unavailableRegions(topology, 'postgres', lasting)
  const silent = unavailableRegions(topology, 'etcd', lasting)
  const isEtcdLost = electorateOf(topology).length - silent.length < majority
  const by = lasting.map(({ id }) => id).join(', ')
  const wanted = action?.kind === 'failback' ? home : undefined
  const to = action?.kind === 'switchover' ? action.to : action?.to === undefined ? wanted : undefined
  // With `wait: false`, a drill may deliberately test a command that is rejected.
  if (to !== undefined && action?.wait === true && unfit.some((region) => region === to))
    return [
      {
        path: [...path, 'action'],
        message: `Postgres in the target region ${to} is unavailable at this step (${by}). Add a heal step first.`,
      },
    ]
  const mute = electorateOf(topology).every((region) => isStopped(topology, `controller.${region}`, lasting))
    ? ['every controller']
    : []
  const members = majority === 1 ? 'its member of etcd' : `${spellNumber(majority)} members of etcd`
  const requirement = isEtcdLost ? { needed: members, missing: silent } : { needed: 'a controller', missing: mute }
  if (action?.wait === true && requirement.missing.length > 0)
    return [
      {
        path: [...path, 'action'],
        message: `this action needs ${requirement.needed}, but ${describeUnavailable(requirement.missing, by)}. Add a heal step first.`,
      },
    ]
  const unserved = unservedAreas(runbook, lasting)
  const fewest =
    step.hold === undefined ? 0 : Math.floor((unserved.length * load.rate * step.hold) / load.from.length / 2000)
  if (step.expect?.failed !== undefined && step.expect.failed < fewest)
    return [
      {
        path: [...path, 'expect', 'failed'],
        message: `more than ${step.expect.failed} operations will fail because no app is reachable from ${unserved.join(', ')} (${by}). Add a heal step first, or raise the limit.`,
      },
    ]
  const appRequirement = { needed: 'an app that is reachable from each client area', missing: unserved }
  // With two regions, either can continue alone if it reaches an etcd majority.
  const isLeft = (region: Region): boolean =>
    !isEtcdLost && !silent.includes(region) && !isStopped(topology, `postgres.${region}`, lasting)
  const cutOff = isPair(regions, commit) && unfit.length > 0 ? regions.filter((region) => !isLeft(region)) : unfit
  const lostQuorum = regions.length - cutOff.length < writeQuorumSize(topology) ? cutOff : []
  const isNoneLeft = regions.every((region) => isStopped(topology, `postgres.${region}`, lasting))
  const writes =
    commit === 'quorum'
      ? {
          needed: `${spellNumber(writeQuorumSize(topology))} of the Postgres nodes with commit: quorum`,
          missing: lostQuorum,
        }
      : { needed: 'a Postgres node', missing: isNoneLeft ? unfit : [] }
  // Without etcd, the current permit still allows a few writes, but not a steady state.
  const lastingWrites =
    commit === 'async' && isEtcdLost ? { needed: `${members} to renew the write permit`, missing: silent } : writes
  const needs: Partial<Record<AwaitedEvent, { readonly needed: string; readonly missing: readonly string[] }>> = {
    'write-acked': unserved.length === load.from.length ? appRequirement : writes,
    ...(unserved.length > 0
      ? { steady: appRequirement }
      : load.reads < steady['success-rate']
        ? { steady: lastingWrites }
        : {}),
    suspected: { needed: 'a controller', missing: mute },
    resynced: { needed: 'every Postgres node', missing: unfit },
    'home-primary': { needed: 'the home region', missing: unfit.filter((region) => region === home) },
    'failover-complete': requirement.missing.length > 0 ? requirement : writes,
  }
  const { needed, missing } = (event === undefined ? undefined : needs[event]) ?? { needed: '', missing: [] }
  if (event === 'failover-complete' && regions.length === 1 && unfit.length === 1)
    return [
      {
        path: [...path, 'wait-for', 'event'],
        message: `a failover needs at least two regions, but ${regions.join()} is the only one. Add a region, or see the region-restart runbook.`,
      },
    ]
  const isMoved = allLeaves(runbook).some(
    (leaf) => leaf.step.action !== undefined && leaf.step.action.kind !== 'failback',
  )
  if (event === 'failover-complete' && !isMoved && homeKeepsMajority(lasting, topology))
    return [
      {
        path: [...path, 'wait-for', 'event'],
        message: `region ${home} keeps its majority during the partition (${by}), so it stays primary. Separate it from the majority to cause a failover.`,
      },
    ]
  if (missing.length === 0) return []
  return [
    {
      path: [...path, 'wait-for', 'event'],
      message: `${event} needs ${needed}, but ${describeUnavailable(missing, by)}. Add a heal step first.`,
    },
  ]
}

function describeUnavailable(missing: readonly string[], by: string): string {
  return `${missing.join(', ')} ${missing.length === 1 ? 'is' : 'are'} unavailable at this step (${by})`
}

/** Whether the active partitions leave the home region with a majority, so that no failover happens. */
function homeKeepsMajority(lasting: readonly FaultSpec[], topology: Runbook['topology']): boolean {
  const cuts = lasting.filter(({ kind }) => handlerOf(kind).movesRole === 'without-majority')
  const isElse = lasting.some(({ kind }) => handlerOf(kind).movesRole === undefined)
  const isFit = (service: 'postgres' | 'etcd'): boolean =>
    !unavailableRegions(topology, service, cuts).includes(topology.home)
  // An invalid target is reported separately.
  const hasInvalidTarget = cuts.some((each) => (handlerOf(each.kind).validate?.(topology, each) ?? []).length > 0)
  return cuts.length > 0 && !isElse && !hasInvalidTarget && isFit('etcd') && isFit('postgres')
}

/** Rejects two faults that claim the same resource, because healing one would undo the other. */
function conflictProblem(
  layout: Layout,
  { placed, fault }: PlacedFault,
  others: readonly PlacedFault[],
): Problem | null {
  for (const { fault: other } of others) {
    const conflict = conflictBetween(layout, other, fault)
    if (conflict === null) continue
    const until =
      other.for === undefined ? '' : ` (${other.id} lasts ${formatExactMs(other.for)} and may still be active)`
    return {
      path: [...placed.leaf.path, 'fault', 'target'],
      message: `${conflict}${until}.`,
    }
  }
  return null
}

/** Checks a new fault against the faults that are already active. */
function overlapProblems(
  layout: Layout,
  startedFault: PlacedFault,
  others: readonly PlacedFault[],
  lasting: readonly FaultSpec[],
): readonly Problem[] {
  const { placed, fault } = startedFault
  const conflict = conflictProblem(layout, startedFault, others)
  if (conflict !== null) return [conflict]
  const all = [...lasting, fault]
  // Losing every region is valid in two kinds of drill: recovery from total disk loss, and a single-region restart.
  const { destroysDisks: takesDisks } = handlerOf(fault.kind)
  if (takesDisks === true || layout.regions.length === 1 || !takesAllRegionsDown(layout, all)) return []
  const lost = all.filter(
    (each) =>
      !takesAllRegionsDown(
        layout,
        all.filter((other) => other !== each),
      ),
  )
  return [
    {
      path: [...placed.leaf.path, 'fault', 'target'],
      message: `regions ${layout.regions.join(', ')} would all be down at once (${lost.map(({ id }) => id).join(', ')}). Keep one available for a failover.`,
    },
  ]
}
