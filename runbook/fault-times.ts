// What can be known before a drill of the times of its faults: one that ends before its heal, and those that are in force at once.
import { regionNamed } from '#protocol/fault-target.ts'
import { conflictOf, holdsOf } from '#chaos/holds.ts'
import { handlerOf } from '#chaos/library.ts'
import { type Link, unlessUnread } from '#chaos/proof/targets.ts'
import type { FaultSpec } from '#protocol/faults.ts'
import { electorateOf, type Layout, majorityOf, sitesOf } from '#protocol/layout.ts'
import type { AwaitedEvent, Runbook } from '#protocol/runbook.ts'
import { type Area, type LinkClass, linkClasses, type Region } from '#protocol/sites.ts'
import { steerings } from '#protocol/steering.ts'
import { isPair, nodesToWrite } from '#protocol/topology.ts'
import { inWords } from '#runtime/in-words.ts'
import { exactMs } from '#runtime/exact-ms.ts'
import { allLeaves, type Leaf } from './method.ts'
import type { Problem } from './problems.ts'
import { between, isBefore, rowsOf, spanOf, type Placed, type Row } from './spans.ts'

interface PlacedFault {
  readonly placed: Placed
  readonly fault: FaultSpec
}

export function faultTimeProblems(runbook: Runbook): readonly Problem[] {
  const rows = rowsOf(runbook)
  const all = rows.flat(2)
  const heals = Map.groupBy(all, ({ leaf }) => leaf.step.heal)
  const ends = faultsIn(all).flatMap((each) => endProblems(rows, each, heals.get(each.fault.id) ?? []))
  // A heal that names no fault is told elsewhere, and leaves open what is in force.
  const ids = new Set<string | undefined>(faultsIn(all).map(({ fault }) => fault.id))
  const isOpen = [...heals.keys()].some((id) => id !== undefined && !ids.has(id))
  return isOpen ? ends : [...ends, ...togetherInRows(rows, runbook)]
}

function faultsIn(all: readonly Placed[]): readonly PlacedFault[] {
  return all.flatMap((placed) => {
    const { fault } = placed.leaf.step
    return fault === undefined ? [] : [{ placed, fault }]
  })
}

/** A fault with `for` ends by itself: its heal must come before, or what the drill says of it would be said of no fault. */
function endProblems(
  rows: readonly Row[],
  { placed, fault }: PlacedFault,
  heals: readonly Placed[],
): readonly Problem[] {
  const plannedMs = fault.for
  const heal = heals.find((each) => isBefore(placed, each))
  if (plannedMs === undefined || heal === undefined) return []
  const { leastMs, asks } = between(rows, placed, heal)
  const path = [...placed.leaf.path, 'fault', 'for']
  const without = 'without "for" the drill renews the fault until its heal'
  if (asks !== null)
    return [
      {
        path,
        expected: `expected no "for" where people are asked before its heal (${heal.leaf.at}), as their answer may take longer; ${without}`,
        found: `${exactMs(plannedMs)}, and the question ${asks.at}`,
      },
    ]
  if (leastMs === 0 || plannedMs > leastMs) return []
  return [
    {
      path,
      expected: `expected more than the ${exactMs(leastMs)} that surely pass until its heal (${heal.leaf.at}); ${without}`,
      found: exactMs(plannedMs),
    },
  ]
}

function healedIn(branch: readonly Placed[]): ReadonlySet<string | undefined> {
  return new Set(branch.map(({ leaf }) => leaf.step.heal))
}

/** One that runs out by itself is over once its time has surely passed; side by side there is no time between. */
function isOver(rows: readonly Row[], { fault, placed }: PlacedFault, by: Placed): boolean {
  return fault.for !== undefined && isBefore(placed, by) && between(rows, placed, by).leastMs >= fault.for
}

/** Faults that may be in force at once: what another branch heals at the same time, or injects and heals, need not be. */
function togetherInRows(rows: readonly Row[], runbook: Runbook): readonly Problem[] {
  const { topology } = runbook
  const problems: Problem[] = []
  let inForce: readonly PlacedFault[] = []
  for (const row of rows) {
    const healed = healedIn(row.flat())
    for (const branch of row) {
      const healedHere = healedIn(branch)
      let own = inForce.filter(({ fault }) => !healed.has(fault.id) || healedHere.has(fault.id))
      for (const placed of branch) {
        const [begun] = faultsIn([placed])
        own = own.filter((each) => each.fault.id !== placed.leaf.step.heal && !isOver(rows, each, placed))
        const lasting = lastingOf(rows, own, placed)
        if (begun === undefined) problems.push(...idleProblems(placed.leaf, lasting, runbook))
        else {
          problems.push(
            ...togetherProblems(topology, begun, own, lasting),
            ...unseenProblems(topology, begun, own, lasting),
          )
          own = [...own, begun]
        }
      }
    }
    const injected = row.map((branch) => faultsIn(branch).filter(({ fault }) => !healed.has(fault.id)))
    inForce = inForce.filter(({ fault }) => !healed.has(fault.id))
    // Side by side, and none of them healed yet at the end of the row.
    for (const [index, branch] of injected.entries()) {
      const others = [...inForce, ...injected.slice(0, index).flat()]
      const faults = others.map(({ fault }) => fault)
      if (row.length > 1) for (const each of branch) problems.push(...togetherProblems(topology, each, others, faults))
    }
    inForce = [...inForce, ...injected.flat()]
  }
  const told = new Set<string>()
  return problems.filter(({ path }) => !told.has(path.join('.')) && told.add(path.join('.')))
}

/** The region that a fault takes away whole; null for any other fault. */
export function lostRegion({ kind, target }: Pick<FaultSpec, 'kind' | 'target'>): string | null {
  return handlerOf(kind).takesRegion !== undefined ? regionNamed(target) : null
}

/** Whether nothing can be sent that would show a fault, since each of its links ends in one of these regions, which are dark. */
export function isUnseen(
  layout: Layout,
  { kind, target }: Pick<FaultSpec, 'kind' | 'target'>,
  dark: readonly string[],
): boolean {
  const links = handlerOf(kind).seenOn?.(layout, target) ?? []
  return links.length > 0 && links.every(({ from, to }) => dark.includes(from) || dark.includes(to))
}

/** Those that surely are in force until something is done: any other may run out before it has come to its end. */
function lastingOf(rows: readonly Row[], others: readonly PlacedFault[], until: Placed): readonly FaultSpec[] {
  return others
    .filter(({ placed, fault }) => {
      if (fault.for === undefined) return true
      if (!isBefore(placed, until)) return false
      const { mostMs, asks } = between(rows, placed, until)
      return asks === null && fault.for > mostMs + spanOf(until.leaf).mostMs
    })
    .map(({ fault }) => fault)
}

function unseenProblems(
  layout: Layout,
  { placed, fault }: PlacedFault,
  others: readonly PlacedFault[],
  lasting: readonly FaultSpec[],
): readonly Problem[] {
  const path = [...placed.leaf.path, 'fault', 'target']
  const found = JSON.stringify(fault.target)
  const dark = [...new Set(others.map((each) => lostRegion(each.fault)).filter((region) => region !== null))]
  if (isUnseen(layout, fault, dark))
    return [
      {
        path,
        expected:
          'expected a link between sites that are neither lost nor frozen, since nothing shows any other to be poor',
        found: `${found} while ${dark.join(', ')} ${dark.length === 1 ? 'is' : 'are'} dark`,
      },
    ]
  const stopped = unlessUnread(() => handlerOf(fault.kind).strikes?.(layout, fault) ?? [], [])
  if (stopped.length === 0 || !stopped.every((name) => isStopped(layout, name, lasting))) return []
  return [
    {
      path,
      expected: 'expected something that runs, to be struck',
      found: `${found}, which is dead or paused by then`,
    },
  ]
}

/** `app.a` */
function isStopped(layout: Layout, name: string, faults: readonly FaultSpec[]): boolean {
  const stopping: readonly string[] = [`dead:${name}`, `paused:${name}`]
  return faults.some((fault) => holdsOf(layout, fault).some((hold) => stopping.includes(hold)))
}

/** Whether a link between two sites carries nothing in one direction at least, which no connection outlives. */
function isCut(layout: Layout, link: Link, faults: readonly FaultSpec[], linkClass: LinkClass): boolean {
  return faults.some((fault) =>
    (handlerOf(fault.kind).cuts?.(layout, fault, linkClass) ?? []).some(
      ({ from, to }) => (from === link.from && to === link.to) || (from === link.to && to === link.from),
    ),
  )
}

/** Whether a region's app, or the gate before it, is dead or paused. */
function isServiceStopped(layout: Layout, region: Region, faults: readonly FaultSpec[]): boolean {
  return ['app', 'gate'].some((each) => isStopped(layout, `${each}.${region}`, faults))
}

/** Areas of the load from which no app is reached. */
function unservedAreas({ load, topology }: Runbook, faults: readonly FaultSpec[]): readonly Area[] {
  const serving = topology.regions.filter((region) => !isServiceStopped(topology, region, faults))
  const { carriedBy } = steerings[topology.steering]
  return load.from.filter(
    (area) =>
      (carriedBy !== null && isStopped(topology, `${carriedBy}.${area}`, faults)) ||
      serving.every((region) => isCut(topology, { from: area, to: region }, faults, 'app')),
  )
}

/** With no region left there is nothing to look at. */
export function leavesNone(layout: Layout, faults: readonly FaultSpec[]): boolean {
  return layout.regions.every((region) => isGone(layout, region, faults))
}

/** Dead or frozen but for its stores, or cut off from all other sites: those can't tell it from a lost one. */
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

/** Regions in which a service is dead or paused, or that no majority of regions has on its side. */
function unfitRegions(layout: Layout, service: 'postgres' | 'etcd', lasting: readonly FaultSpec[]): readonly Region[] {
  const regions = service === 'etcd' ? electorateOf(layout) : layout.regions
  const linkClass = service === 'etcd' ? 'control' : 'postgres'
  const running = regions.filter((region) => !isStopped(layout, `${service}.${region}`, lasting))
  // One of them leads, and the others talk to it.
  const sides = running.map((leader) =>
    running.filter((other) => other === leader || !isCut(layout, { from: leader, to: other }, lasting, linkClass)),
  )
  // Too few that run have no majority whatever is cut.
  const least = Math.min(majorityOf(layout), running.length)
  const fit = new Set(sides.filter((side) => side.length >= least).flat())
  return regions.filter((region) => !fit.has(region))
}

/** Steps that can't come to an end as long as what is in force lasts. */
function idleProblems({ path, step }: Leaf, lasting: readonly FaultSpec[], runbook: Runbook): readonly Problem[] {
  if (path[0] === 'rollback') return []
  const { topology, load, 'steady-state-hypothesis': steady } = runbook
  const { regions, home, commit } = topology
  const majority = majorityOf(topology)
  const event = step['wait-for']?.event
  const { action } = step
  const unfit = unfitRegions(topology, 'postgres', lasting)
  const silent = unfitRegions(topology, 'etcd', lasting)
  const isEtcdLost = electorateOf(topology).length - silent.length < majority
  const by = lasting.map(({ id }) => id).join(', ')
  const wanted = action?.kind === 'failback' ? home : undefined
  const to = action?.kind === 'switchover' ? action.to : action?.to === undefined ? wanted : undefined
  // One that is not waited for may be refused: how that ends is what such a drill asks.
  if (to !== undefined && action?.wait === true && unfit.some((region) => region === to))
    return [
      {
        path: [...path, 'action'],
        expected: 'expected an order to a region whose Postgres runs, and is reached',
        found: `region ${to}, whose Postgres is dead, paused or cut off by then (${by})`,
      },
    ]
  const mute = electorateOf(topology).every((region) => isStopped(topology, `controller.${region}`, lasting))
    ? ['every controller']
    : []
  const members = majority === 1 ? 'its member of etcd' : `${inWords(majority)} members of etcd`
  const lacking = isEtcdLost ? { needed: members, missing: silent } : { needed: 'a controller', missing: mute }
  if (action?.wait === true && lacking.missing.length > 0)
    return [
      {
        path: [...path, 'action'],
        expected: `expected a heal before an order, which needs ${lacking.needed}`,
        found: goneWords(lacking.missing, by),
      },
    ]
  const unserved = unservedAreas(runbook, lasting)
  const fewest =
    step.hold === undefined ? 0 : Math.floor((unserved.length * load.rate * step.hold) / load.from.length / 2000)
  if (step.expect?.failed !== undefined && step.expect.failed < fewest)
    return [
      {
        path: [...path, 'expect', 'failed'],
        expected: `expected a heal before a hold in which so few may fail: no app is reached from ${unserved.join(', ')} (${by})`,
        found: String(step.expect.failed),
      },
    ]
  const noWay = { needed: 'an app that is reached from each client area', missing: unserved }
  // One of two goes on without the other, if it reaches the votes.
  const isLeft = (region: Region): boolean =>
    !isEtcdLost && !silent.includes(region) && !isStopped(topology, `postgres.${region}`, lasting)
  const cutOff = isPair(regions, commit) && unfit.length > 0 ? regions.filter((region) => !isLeft(region)) : unfit
  const lostQuorum = regions.length - cutOff.length < nodesToWrite(topology) ? cutOff : []
  const isNoneLeft = regions.every((region) => isStopped(topology, `postgres.${region}`, lasting))
  const writes =
    commit === 'quorum'
      ? { needed: `${inWords(nodesToWrite(topology))} Postgres, as commit: quorum does`, missing: lostQuorum }
      : { needed: 'a Postgres', missing: isNoneLeft ? unfit : [] }
  // A permit that was given before lasts for a few writes.
  const lastingWrites =
    commit === 'async' && isEtcdLost
      ? { needed: `${members}, without which nobody may write`, missing: silent }
      : writes
  const needs: Partial<Record<AwaitedEvent, { readonly needed: string; readonly missing: readonly string[] }>> = {
    'write-acked': unserved.length === load.from.length ? noWay : writes,
    ...(unserved.length > 0 ? { steady: noWay } : load.reads < steady['success-rate'] ? { steady: lastingWrites } : {}),
    suspected: { needed: 'a controller', missing: mute },
    resynced: { needed: 'every Postgres', missing: unfit },
    'home-primary': { needed: 'the home region', missing: unfit.filter((region) => region === home) },
    'failover-complete': lacking.missing.length > 0 ? lacking : writes,
  }
  const { needed, missing } = (event === undefined ? undefined : needs[event]) ?? { needed: '', missing: [] }
  if (event === 'failover-complete' && regions.length === 1 && unfit.length === 1)
    return [
      {
        path: [...path, 'wait-for', 'event'],
        expected: 'expected a world of two regions at least: of one nobody can take over (see region-restart)',
        found: `one (${regions.join()})`,
      },
    ]
  const isMoved = allLeaves(runbook).some(
    (leaf) => leaf.step.action !== undefined && leaf.step.action.kind !== 'failback',
  )
  if (event === 'failover-complete' && !isMoved && isCutInVain(lasting, topology))
    return [
      {
        path: [...path, 'wait-for', 'event'],
        expected: `expected a partition that leaves region ${home} no majority: it stays primary`,
        found: by,
      },
    ]
  if (missing.length === 0) return []
  return [
    {
      path: [...path, 'wait-for', 'event'],
      expected: `expected a heal before ${event}, which needs ${needed}`,
      found: goneWords(missing, by),
    },
  ]
}

/** The names come last: "a dead" would be read as an article. */
function goneWords(missing: readonly string[], by: string): string {
  return `these dead, paused or cut off by then (${by}): ${missing.join(', ')}`
}

/** Whether links are cut, and home still reaches more than half of the others, itself included: nobody else is promoted. */
function isCutInVain(lasting: readonly FaultSpec[], topology: Runbook['topology']): boolean {
  const cuts = lasting.filter(({ kind }) => handlerOf(kind).movesRole === 'without-majority')
  const isElse = lasting.some(({ kind }) => handlerOf(kind).movesRole === undefined)
  const isFit = (service: 'postgres' | 'etcd'): boolean =>
    !unfitRegions(topology, service, cuts).includes(topology.home)
  // What is wrong with a target is told of it.
  const isUnread = cuts.some((each) => (handlerOf(each.kind).flaws?.(topology, each) ?? []).length > 0)
  return cuts.length > 0 && !isElse && !isUnread && isFit('etcd') && isFit('postgres')
}

/** Two that hold one thing so that the heal of one would undo the other. */
function conflictProblem(
  layout: Layout,
  { placed, fault }: PlacedFault,
  others: readonly PlacedFault[],
): Problem | null {
  for (const { fault: other } of others) {
    const conflict = conflictOf(layout, other, fault)
    if (conflict === null) continue
    const until =
      other.for === undefined ? '' : `; it ends by itself after ${exactMs(other.for)}, which need not have passed`
    return {
      path: [...placed.leaf.path, 'fault', 'target'],
      expected: `expected a fault that holds nothing that ${other.id} holds: ${conflict}${until}`,
      found: JSON.stringify(fault.target),
    }
  }
  return null
}

/** What is wrong with a fault beside those that are in force when it begins. */
function togetherProblems(
  layout: Layout,
  begun: PlacedFault,
  others: readonly PlacedFault[],
  lasting: readonly FaultSpec[],
): readonly Problem[] {
  const { placed, fault } = begun
  const conflict = conflictProblem(layout, begun, others)
  if (conflict !== null) return [conflict]
  const all = [...lasting, fault]
  // All disks are healed by an operator's word, which is what such a drill rehearses; a world of one region shows what a restart costs.
  const { takesDisks } = handlerOf(fault.kind)
  if (takesDisks === true || layout.regions.length === 1 || !leavesNone(layout, all)) return []
  const lost = all.filter(
    (each) =>
      !leavesNone(
        layout,
        all.filter((other) => other !== each),
      ),
  )
  return [
    {
      path: [...placed.leaf.path, 'fault', 'target'],
      expected:
        'expected one region at least that is neither lost, frozen nor cut off: with none there is no failover to measure',
      found: `${layout.regions.join(', ')} at once (${lost.map(({ id }) => id).join(', ')})`,
    },
  ]
}
