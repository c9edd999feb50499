// From the words of a runbook to regions, containers and links.
import { readTarget, regionNamed, servicesNamed } from '#protocol/fault-target.ts'
import {
  areasOf,
  hostsOf,
  isElector,
  isRegion,
  isSite,
  type Layout,
  otherElectors,
  servicesCalled,
  sitesOf,
} from '#protocol/layout.ts'
import type { Region, Site } from '#protocol/sites.ts'
import type { ServiceName, Target } from '#world/running-world.ts'

const oneOf = new Intl.ListFormat('en-GB', { type: 'disjunction' })

/** Of `region X`, or of the name alone. @throws RangeError if it is neither */
export function regionOf(layout: Layout, target: string): Region {
  const name = regionNamed(target) ?? target
  if (isRegion(layout, name)) return name
  const known = layout.regions.map((region) => `"region ${region}"`)
  throw new RangeError(`expected ${oneOf.format(known)}, saw ${JSON.stringify(target)}`)
}

/** What a target says, or `otherwise` where it can't be read: that is told where it stands. */
export function unlessUnread<Value>(read: () => Value, otherwise: Value): Value {
  try {
    return read()
  } catch (error) {
    if (error instanceof RangeError) return otherwise
    throw error
  }
}

/** All containers of a region. */
export function containersOf(layout: Layout, region: Region): readonly Target[] {
  return Object.keys(hostsOf(layout, region)).map((service) => ({ site: region, service: service as ServiceName }))
}

/** `controller.*, etcd.a` to containers. @throws RangeError for a service that its site does not have */
export function servicesOf(layout: Layout, target: string): readonly Target[] {
  const named = servicesNamed(target)
  if (named.length === 0)
    throw new RangeError(`expected services, each as "service.site", saw ${JSON.stringify(target)}`)
  return named.flatMap(({ name: each, service, site }): readonly Target[] => {
    const all = servicesCalled(layout, [service]) as readonly Target[]
    const found = site === '*' ? all : all.filter((one) => one.site === site)
    if (found.length > 0) return found
    if (all.length === 0) throw new RangeError(`expected a service that this topology has, saw ${JSON.stringify(each)}`)
    const sites = all.map((one) => one.site)
    throw new RangeError(`expected "${service}.X" with X one of ${sites.join(', ')}, saw ${JSON.stringify(each)}`)
  })
}

/** Directed links from each of `from` to each other site of `to`, as a link change states them. */
export interface LinkSet {
  readonly from: Site[]
  readonly to: Site[]
}

/** One directed link. */
export interface Link {
  readonly from: Site
  readonly to: Site
}

/** Each directed link of the sets once. */
export function eachLink(sets: readonly LinkSet[]): readonly Link[] {
  const all = sets.flatMap((set) => set.from.flatMap((from) => set.to.map((to) => ({ from, to }))))
  return all.filter(
    ({ from, to }, index) => from !== to && all.findIndex((other) => other.from === from && other.to === to) === index,
  )
}

/** What a region needs to be, or to choose, a primary; a witness chooses only. */
const roleParts: readonly string[] = ['postgres', 'app', 'gate', 'controller', 'etcd']

/** The regions, and the witness, whose parts in the choice of a primary are among these services. */
export function regionsOfServices(layout: Layout, target: string): readonly Region[] {
  return servicesOf(layout, target).flatMap(({ site, service }) =>
    roleParts.includes(service) && site !== null && isElector(layout, site) ? [site] : [],
  )
}

/** Those in which a link begins or ends: between two regions both. */
export function regionsOfLinks(layout: Layout, links: readonly Link[]): readonly Region[] {
  return links.flatMap(({ from, to }) => [from, to]).filter((site) => isElector(layout, site))
}

/** Text form, as in runbooks: `a -> b`. */
export function linkName({ from, to }: Link): string {
  return `${from} -> ${to}`
}

/** Those of them that there are. */
function sitesIn(layout: Layout, names: readonly string[]): Site[] {
  return names.filter((name) => isSite(layout, name))
}

/** Directed links of `a -> b,c`, `a <-> b` (both directions) or `all`. */
export function linksOf(layout: Layout, target: string): readonly LinkSet[] {
  const read = readTarget(target)
  if (read.form === 'all-links') return [{ from: [...sitesOf(layout)], to: [...sitesOf(layout)] }]
  const from = sitesIn(layout, 'from' in read ? read.from : [])
  const to = sitesIn(layout, 'to' in read ? read.to : [])
  if (from.length === 0 || to.length === 0)
    throw new RangeError(`expected "all", "a -> b,c" or "a <-> b", saw ${JSON.stringify(target)}`)
  return read.form === 'one-way' ? [{ from, to }] : bothWays(from, to)
}

/** What the target of a partition cuts, and which links of the same sites it leaves alone. */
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
 * `region a`: all its links, or those to other regions if clients stay. `a -> b,c`: one way. `a,na|b,c`: all links between sites of
 * different groups; a site that is in no group keeps all its links. `bridge b`: the regions other than b, and the witness, don't reach each other;
 * each reaches b, and areas reach all.
 * @throws RangeError if it is none of these
 */
export function cutOf(layout: Layout, target: string, clients: 'cut' | 'stay'): CutTarget {
  const read = readTarget(target)
  if (read.form === 'region') {
    const region = regionOf(layout, target)
    const cut = bothWays([region], othersThan(layout, region, clients === 'cut'))
    return { cut, spared: clients === 'cut' ? [] : bothWays([region], [...areasOf(layout)]) }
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
    throw new RangeError(`expected "region a", "a -> b,c", "a,na|b,c" or "bridge b", saw ${JSON.stringify(target)}`)
  return {
    cut: groups.map((group) => ({ from: group, to: groups.filter((other) => other !== group).flat() })),
    spared: groups.map((group) => ({ from: group, to: group })),
  }
}

/** Text form, as in container names: `controller.a`, `wan`. */
export function nameOf(target: Target): string {
  return target.site === null ? target.service : `${target.service}.${target.site}`
}

/** Everything but one region: the other regions and the witness, and the areas if `withAreas`. */
function othersThan(layout: Layout, region: Region, withAreas: boolean): Site[] {
  return [...otherElectors(layout, region), ...(withAreas ? areasOf(layout) : [])]
}
