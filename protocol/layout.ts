// Which sites a world has, in which order, and where they are: computed from its topology, never kept by a module.
// Each site is a /24 of its world; host h of site j is seen from site k as last octet 16j+h in k's /24.
import { z } from 'zod'
import { type Links, linksInMs, statedDelayMs } from './links.ts'
import { type Placement, storesShape } from './placement.ts'
import {
  areaHosts,
  areaName,
  type Area,
  hostBits,
  type LinkClass,
  type Region,
  regionHosts,
  regionName,
  type Site,
  witnessHosts,
} from './sites.ts'
import { type StoreName, storeNames, stores } from './stores.ts'

export type Layout = Readonly<{
  /** In their order. */
  regions: readonly Region[]
  /** Each client area with the region nearest to it. */
  areas: Readonly<Record<Area, Region>>
  /** A site that votes on who is primary and holds no data: a member of etcd and a controller, nothing else. Null: there is none. */
  witness: Region | null
  /** Those that are not stated have the usual delays. */
  links?: Links | undefined
  /** Of those that are not in every region. In a world that is seen through one data set: where they hold that one. */
  stores?: Placement<StoreName> | undefined
  /** Each region has an object store, and the primary archives into it. */
  backups?: boolean | undefined
  /** Each region has an object store, and the app keeps attachments in it. */
  attachments?: boolean | undefined
}>

const mostRegions = 7
const mostAreas = 7

/** As files and environments state it. That the names of both fit together: `runbook/site-names.ts`. */
export const layoutShape = z.object({
  regions: z
    .array(regionName)
    .min(1, 'expected one region at least')
    .max(mostRegions, `expected at most ${mostRegions} regions`)
    .refine((regions) => new Set(regions).size === regions.length, 'expected each region once'),
  areas: z
    .record(areaName, regionName)
    .refine((areas) => Object.keys(areas).length > 0, 'expected one client area at least')
    .refine((areas) => Object.keys(areas).length <= mostAreas, `expected at most ${mostAreas} client areas`),
  witness: regionName.nullable().default(null),
  links: linksInMs.optional(),
  stores: storesShape.optional(),
})

/** The layout of a world of the usual topology: the one place that has its names. */
export const standardLayout: Layout = layoutShape.parse({
  regions: ['a', 'b', 'c'],
  areas: { na: 'a', eu: 'b', ap: 'c' },
})

/** A layout with its addresses. `nets`: the prefix of each site's network, such as `198.18.0`, in the order of `sitesOf`. */
export type AddressPlan = Layout & Readonly<{ nets: readonly string[] }>

/** One way, where a topology states nothing else. */
const betweenRegionsMs = 40
const areaToNearMs = 10
const areaToOtherMs = 50

/** A table that has a value for each of these sites. */
export function tableOf<Name extends Site, Value>(
  names: readonly Name[],
  valueFor: (name: Name) => Value,
): Readonly<Record<Name, Value>> {
  return Object.fromEntries(names.map((name) => [name, valueFor(name)])) as Record<Name, Value>
}

/**
 * What a table that was made for all sites of a world has for one of them.
 * @throws RangeError that names a site that it lacks
 */
export function valueOf<Name extends Site, Value>(table: Readonly<Record<Name, Value>>, name: Name): Value {
  if (!Object.hasOwn(table, name))
    throw new RangeError(`expected one of ${Object.keys(table).join(', ')}, saw ${JSON.stringify(name)}`)
  return table[name]
}

/** The sites that a table has, in its order. */
export function namesOf<Name extends Site>(table: Readonly<Record<Name, unknown>>): readonly Name[] {
  return Object.keys(table) as Name[]
}

/** The same, each with its value. */
export function entriesOf<Name extends Site, Value>(
  table: Readonly<Record<Name, Value>>,
): readonly (readonly [Name, Value])[] {
  return Object.entries(table) as [Name, Value][]
}

/** @throws RangeError if there are fewer regions */
export function regionAt(regions: readonly Region[], place: number): Region {
  const region = regions[place]
  if (region === undefined) throw new RangeError(`expected a region at place ${place}, saw ${regions.join(', ')}`)
  return region
}

export function areasOf(layout: Layout): readonly Area[] {
  return namesOf(layout.areas)
}

/** Sites with a controller and a member of etcd: the regions, then the witness. */
export function electorateOf({ regions, witness }: Pick<Layout, 'regions' | 'witness'>): readonly Region[] {
  return witness === null ? regions : [...regions, witness]
}

/** All sites: the regions, the witness, then the areas. */
export function sitesOf(layout: Layout): readonly Site[] {
  return [...electorateOf(layout), ...areasOf(layout)]
}

export function hasObjectStores({ attachments, backups }: Pick<Layout, 'attachments' | 'backups'>): boolean {
  return attachments === true || backups === true
}

/** The regions in which a store holds what clients write, in their order. */
export function regionsWith(
  layout: Pick<Layout, 'regions' | 'stores' | 'attachments'>,
  store: StoreName,
): readonly Region[] {
  if (store === 'objects' && layout.attachments !== true) return []
  const stated = layout.stores?.[store]
  return stated === undefined ? layout.regions : layout.regions.filter((region) => stated.includes(region))
}

/** Those of these stores that some region has. */
export function storesIn<Name extends StoreName>(
  layout: Pick<Layout, 'regions' | 'stores' | 'attachments'>,
  names: readonly Name[],
): readonly Name[] {
  return names.filter((store) => regionsWith(layout, store).length > 0)
}

/** The services of a site and their host numbers. */
export function hostsOf(layout: Layout, site: Site): Readonly<Record<string, number>> {
  if (isArea(layout, site)) return areaHosts
  if (site === layout.witness) return witnessHosts
  const absent = storeNames.flatMap((store): readonly string[] =>
    regionsWith(layout, store).includes(site) ? [] : stores[store].hosts,
  )
  const isThere = (host: string): boolean => (host === 'objects' ? hasObjectStores(layout) : !absent.includes(host))
  return Object.fromEntries(Object.entries(regionHosts).filter(([host]) => isThere(host)))
}

export function isRegion(layout: Layout, name: string): name is Region {
  return layout.regions.some((each) => each === name)
}

/** Of a region or the witness. */
export function isElector(layout: Layout, name: string): name is Region {
  return electorateOf(layout).some((each) => each === name)
}

export function isArea(layout: Layout, name: string): name is Area {
  return Object.hasOwn(layout.areas, name)
}

export function isSite(layout: Layout, name: string): name is Site {
  return sitesOf(layout).some((site) => site === name)
}

/** All that vote but `region`. */
export function otherElectors(layout: Pick<Layout, 'regions' | 'witness'>, region: Region): readonly Region[] {
  return electorateOf(layout).filter((each) => each !== region)
}

/** All regions but `region`. */
export function otherRegions(layout: Pick<Layout, 'regions'>, region: Region): readonly Region[] {
  return layout.regions.filter((each) => each !== region)
}

/** How many regions are more than half of them; as many votes are more than half of those of all regions and the witness. */
export function majorityOf({ regions }: Pick<Layout, 'regions'>): number {
  return Math.floor(regions.length / 2) + 1
}

/** Each service of these names, in every site that has it. */
export function servicesCalled(
  layout: Layout,
  names: readonly string[],
): readonly { readonly service: string; readonly site: Site }[] {
  return sitesOf(layout).flatMap((site) =>
    names.filter((name) => name in hostsOf(layout, site)).map((service) => ({ service, site })),
  )
}

/** The region nearest to a site: a region's own. */
export function nearestRegion(layout: Layout, site: Site): Region {
  return isArea(layout, site) ? valueOf(layout.areas, site) : site
}

/** One-way delay of a link that no fault has changed, ms. */
export function baseDelayMs(layout: Layout, from: Site, to: Site): number {
  const stated = statedDelayMs(layout.links, from, to)
  if (stated !== undefined) return stated
  if (!isArea(layout, from) && !isArea(layout, to)) return betweenRegionsMs
  const isNear = (area: Site, region: Site): boolean => isArea(layout, area) && layout.areas[area] === region
  return isNear(from, to) || isNear(to, from) ? areaToNearMs : areaToOtherMs
}

/** Index of a site in the world's networks, from 0. */
export function siteIndex(layout: Layout, site: Site): number {
  return sitesOf(layout).indexOf(site)
}

/**
 * Last octet of host `host` of `site`, the same as seen from every site.
 * Errors: RangeError if the host number is outside 1..15.
 */
export function lastOctet(layout: Layout, site: Site, host: number): number {
  if (!Number.isInteger(host) || host < 1 || host >= 2 ** hostBits)
    throw new RangeError(`expected a host number 1..15, saw ${host}`)
  return (siteIndex(layout, site) << hostBits) + host
}

/** The site of an address, by its last octet; undefined: none of this world. */
export function siteOfOctet(layout: Layout, octet: number): Site | undefined {
  return sitesOf(layout)[octet >> hostBits]
}

/** The address of host `host` of `site` for those who are in `seenFrom`. */
export function addressOf(plan: AddressPlan, seenFrom: Site, site: Site, host: number): string {
  return `${plan.nets[siteIndex(plan, seenFrom)]}.${lastOctet(plan, site, host)}`
}

/** The class of one end of a packet. The WAN itself and unknown hosts count as `app`. */
export function hostClass(layout: Layout, site: Site, host: number): LinkClass {
  if (isArea(layout, site)) return host === areaHosts.resolver ? 'dns' : 'app'
  switch (host) {
    case regionHosts.controller:
    case regionHosts.etcd:
      return 'control'
    case regionHosts.postgres:
      return 'postgres'
    case regionHosts.kafka:
    case regionHosts.bridge:
    case regionHosts.redis:
      return 'kafka'
    case regionHosts.objects:
      return 'objects'
    case regionHosts.dns:
      return 'dns'
    default:
      return 'app'
  }
}
