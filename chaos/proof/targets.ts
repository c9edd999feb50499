// Resolves fault targets in runbook syntax to regions, containers and links.
import type { Topology } from '#schema/topology/topology.ts'
import { listServices } from '#world/registry.ts'
import type { Service, Target } from '#schema/topology/service.ts'
import {
  parseFaultTarget,
  regionOf,
  regionsOf,
  regionsDependingOn,
  servicesInTarget,
  siteOfEndpoint,
} from '#schema/faults/fault-target.ts'
import {
  isElector,
  isRegion,
  isSite,
  type Layout,
  otherElectors,
  remoteAreasOf,
  sitesOf,
} from '#schema/topology/layout.ts'
import type { Region, Site } from '#schema/topology/sites.ts'

/** The containers that a fault may target. Clients, pods and jobs are not among them. */
export function targetableServices(topology: Topology): readonly Service[] {
  return listServices(topology).filter(({ kind, site }) => kind === 'stack' && site !== null)
}

export function containersOf(topology: Topology, region: Region): readonly Service[] {
  return targetableServices(topology).filter(({ site }) => site === region)
}

/** The containers of `region a` or `all regions`. @throws RangeError for any other target */
export function containersIn(topology: Topology, target: string): readonly Service[] {
  return regionsOf(topology, target).flatMap((region) => containersOf(topology, region))
}

/** The service's pod, or the service itself if it has none. Either way, that container has bash and coreutils. */
export function namespaceOwner({ site, service, pod = service }: Service): Target {
  return { site, service: pod }
}

/** Resolves a list such as `app.*, db1.a` to containers. @throws RangeError if one does not exist */
export function servicesOf(topology: Topology, target: string): readonly Service[] {
  const named = servicesInTarget(target)
  if (named.length === 0)
    throw new RangeError(`expected services, each as "service.site", found ${JSON.stringify(target)}`)
  return named.flatMap(({ name: written, service, site }) => {
    const all = targetableServices(topology).filter((candidate) => candidate.service === service)
    const found = site === '*' ? all : all.filter((candidate) => candidate.site === site)
    if (found.length > 0) return found
    if (all.length === 0)
      throw new RangeError(`expected a service that this topology has, found ${JSON.stringify(written)}`)
    const sites = all.map((candidate) => candidate.site)
    throw new RangeError(`expected "${service}.X" with X one of ${sites.join(', ')}, found ${JSON.stringify(written)}`)
  })
}

/** All directed links from a site in `from` to a different site in `to`. */
export interface LinkSet {
  readonly from: Site[]
  readonly to: Site[]
}

/** One directed link. */
export interface Link {
  readonly from: Site
  readonly to: Site
}

/** Expands link sets into distinct directed links. */
export function expandLinks(sets: readonly LinkSet[]): readonly Link[] {
  const all = sets.flatMap((set) => set.from.flatMap((from) => set.to.map((to) => ({ from, to }))))
  return all.filter(
    ({ from, to }, index) => from !== to && all.findIndex((other) => other.from === from && other.to === to) === index,
  )
}

export function regionsOfServices(topology: Topology, target: string): readonly Region[] {
  return regionsDependingOn(topology, servicesOf(topology, target))
}

/** Returns the regions (and witness) at either end of the links. May contain duplicates. */
export function regionsOfLinks(layout: Layout, links: readonly Link[]): readonly Region[] {
  return links.flatMap(({ from, to }) => [from, to]).filter((site) => isElector(layout, site))
}

/** Text form, as in runbooks: `a -> b`. */
export function linkName({ from, to }: Link): string {
  return `${from} -> ${to}`
}

function sitesIn(layout: Layout, names: readonly string[]): Site[] {
  return names.map(siteOfEndpoint).filter((name) => isSite(layout, name))
}

/** Directed links of `a -> b,c`, `a <-> b` (both directions) or `all`. */
export function linksOf(layout: Layout, target: string): readonly LinkSet[] {
  const read = parseFaultTarget(target)
  if (read.form === 'all-links') return [{ from: [...sitesOf(layout)], to: [...sitesOf(layout)] }]
  const from = sitesIn(layout, 'from' in read ? read.from : [])
  const to = sitesIn(layout, 'to' in read ? read.to : [])
  if (from.length === 0 || to.length === 0)
    throw new RangeError(`expected "all", "a -> b,c" or "a <-> b", found ${JSON.stringify(target)}`)
  return read.form === 'one-way' ? [{ from, to }] : bothWays(from, to)
}

/** The links that a partition cuts, and the links of the same sites that must keep working. */
export interface CutTarget {
  readonly cut: readonly LinkSet[]
  readonly spared: readonly LinkSet[]
}

function bothWays(from: Site[], to: Site[]): LinkSet[] {
  return [
    { from, to },
    { from: to, to: from },
  ]
}

/**
 * Resolves a partition target:
 * - `region a`: all its links, or only those to other regions if `clients` is `stay`.
 * - `a -> b,c`: one direction only.
 * - `a,na|b,c`: all links between the groups. Sites in no group keep their links.
 * - `bridge b`: the other regions and the witness can reach b but not each other. Client areas are unaffected.
 * @throws RangeError for any other target
 */
export function parseCutTarget(layout: Layout, target: string, clients: 'cut' | 'stay'): CutTarget {
  const read = parseFaultTarget(target)
  if (read.form === 'region') {
    const region = regionOf(layout, target)
    const cut = bothWays([region], othersThan(layout, region, clients === 'cut'))
    return { cut, spared: clients === 'cut' ? [] : bothWays([region], [...remoteAreasOf(layout)]) }
  }
  if (read.form === 'bridge' && isRegion(layout, read.region)) {
    const others = othersThan(layout, read.region, false)
    return { cut: [{ from: others, to: others }], spared: bothWays([read.region], others) }
  }
  if (read.form === 'one-way') {
    const cut = linksOf(layout, target)
    return { cut, spared: cut.map(({ from, to }) => ({ from: to, to: from })) }
  }
  const groups = read.form === 'groups' ? read.groups.map((group) => sitesIn(layout, group)) : []
  if (groups.length < 2 || groups.some((group) => group.length === 0))
    throw new RangeError(`expected "region a", "a -> b,c", "a,na|b,c" or "bridge b", found ${JSON.stringify(target)}`)
  return {
    cut: groups.map((group) => ({ from: group, to: groups.filter((other) => other !== group).flat() })),
    spared: groups.map((group) => ({ from: group, to: group })),
  }
}

/** The directions of any link target. Unlike `linksOf` and `parseCutTarget`, it does not replace services with their sites. */
export function endpointSetsOf(
  layout: Layout,
  target: string,
  clients: 'cut' | 'stay',
): readonly Record<'from' | 'to', readonly string[]>[] {
  const read = parseFaultTarget(target)
  if (read.form === 'one-way') return [read]
  if (read.form === 'both-ways') return [read, { from: read.to, to: read.from }]
  if (read.form === 'groups') return read.groups.map((from, at) => ({ from, to: read.groups.toSpliced(at, 1).flat() }))
  return read.form === 'all-links' ? linksOf(layout, target) : parseCutTarget(layout, target, clients).cut
}

/** Everything but one region: the other regions and the witness, and the areas if `withAreas`. */
function othersThan(layout: Layout, region: Region, withAreas: boolean): Site[] {
  return [...otherElectors(layout, region), ...(withAreas ? remoteAreasOf(layout) : [])]
}
