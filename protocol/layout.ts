// The sites of a world and their addresses, derived from the topology.
// Each site has a /24 network. From site k, host h of site j has the last octet 16j+h in k's network.
import { z } from 'zod'
import { type Links, linksInMs, configuredDelayMs } from './links.ts'
import { type Placement, storesSchema } from './placement.ts'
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
  regions: readonly Region[]
  /** Each client area with the region nearest to it. */
  areas: Readonly<Record<Area, Region>>
  /** A site that stores no data and runs only etcd and a controller, to break ties; null if there is none. */
  witness: Region | null
  /** Links that are not listed have the default delays. */
  links?: Links | undefined
  /** The regions of each store that is not in every region. In the view of one data set, only that data set's regions. */
  stores?: Placement<StoreName> | undefined
  /** Each region has an object store, and the primary archives into it. */
  backups?: boolean | undefined
  /** Each region has an object store, and the app keeps attachments in it. */
  attachments?: boolean | undefined
}>

const maxRegions = 7
const maxAreas = 7

/** A layout in files and environment variables. runbook/site-names.ts checks the references between its names. */
export const layoutSchema = z.object({
  regions: z
    .array(regionName)
    .min(1, 'expected at least one region')
    .max(maxRegions, `expected at most ${maxRegions} regions`)
    .refine((regions) => new Set(regions).size === regions.length, 'expected each region once'),
  areas: z
    .record(areaName, regionName)
    .refine((areas) => Object.keys(areas).length > 0, 'expected at least one client area')
    .refine((areas) => Object.keys(areas).length <= maxAreas, `expected at most ${maxAreas} client areas`),
  witness: regionName.nullable().default(null),
  links: linksInMs.optional(),
  stores: storesSchema.optional(),
})

/** The layout of the default topology. */
export const standardLayout: Layout = layoutSchema.parse({
  regions: ['a', 'b', 'c'],
  areas: { na: 'a', eu: 'b', ap: 'c' },
})

/** A layout with its addresses. `nets`: the prefix of each site's network, such as `198.18.0`, in the order of `sitesOf`. */
export type AddressPlan = Layout & Readonly<{ nets: readonly string[] }>

/** Default one-way delays. */
const betweenRegionsMs = 40
const areaToNearMs = 10
const areaToOtherMs = 50

/** Builds a record with one value per site. */
export function mapSites<Name extends Site, Value>(
  names: readonly Name[],
  valueFor: (name: Name) => Value,
): Readonly<Record<Name, Value>> {
  return Object.fromEntries(names.map((name) => [name, valueFor(name)])) as Record<Name, Value>
}

/**
 * Looks up a site in a per-site record.
 * @throws RangeError if the site is missing
 */
export function valueForSite<Name extends Site, Value>(table: Readonly<Record<Name, Value>>, name: Name): Value {
  if (!Object.hasOwn(table, name))
    throw new RangeError(`unknown site ${JSON.stringify(name)}; the sites are ${Object.keys(table).join(', ')}`)
  return table[name]
}

/** `Object.keys` for a per-site record, preserving the key type. */
export function siteKeys<Name extends Site>(table: Readonly<Record<Name, unknown>>): readonly Name[] {
  return Object.keys(table) as Name[]
}

/** `Object.entries` for a per-site record, preserving the key type. */
export function siteEntries<Name extends Site, Value>(
  table: Readonly<Record<Name, Value>>,
): readonly (readonly [Name, Value])[] {
  return Object.entries(table) as [Name, Value][]
}

/** @throws RangeError if the index is out of range */
export function regionAt(regions: readonly Region[], place: number): Region {
  const region = regions[place]
  if (region === undefined)
    throw new RangeError(`there is no region at index ${place}; the regions are ${regions.join(', ')}`)
  return region
}

export function areasOf(layout: Layout): readonly Area[] {
  return siteKeys(layout.areas)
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

/** The regions in which the store contains client data, in topology order. */
export function regionsWith(
  layout: Pick<Layout, 'regions' | 'stores' | 'attachments'>,
  store: StoreName,
): readonly Region[] {
  if (store === 'objects' && layout.attachments !== true) return []
  const stated = layout.stores?.[store]
  return stated === undefined ? layout.regions : layout.regions.filter((region) => stated.includes(region))
}

/** Filters `names` to the stores that exist in at least one region. */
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
  const isPresent = (host: string): boolean => (host === 'objects' ? hasObjectStores(layout) : !absent.includes(host))
  return Object.fromEntries(Object.entries(regionHosts).filter(([host]) => isPresent(host)))
}

export function isRegion(layout: Layout, name: string): name is Region {
  return layout.regions.some((each) => each === name)
}

/** Whether the name is a voting site: a region or the witness. */
export function isElector(layout: Layout, name: string): name is Region {
  return electorateOf(layout).some((each) => each === name)
}

export function isArea(layout: Layout, name: string): name is Area {
  return Object.hasOwn(layout.areas, name)
}

export function isSite(layout: Layout, name: string): name is Site {
  return sitesOf(layout).some((site) => site === name)
}

/** All voting sites except `region`. */
export function otherElectors(layout: Pick<Layout, 'regions' | 'witness'>, region: Region): readonly Region[] {
  return electorateOf(layout).filter((each) => each !== region)
}

export function otherRegions(layout: Pick<Layout, 'regions'>, region: Region): readonly Region[] {
  return layout.regions.filter((each) => each !== region)
}

/** The size of a majority of the regions. The same number is a majority of the voting sites, including a witness. */
export function majorityOf({ regions }: Pick<Layout, 'regions'>): number {
  return Math.floor(regions.length / 2) + 1
}

/** All instances of the named services, across all sites. */
export function serviceInstances(
  layout: Layout,
  names: readonly string[],
): readonly { readonly service: string; readonly site: Site }[] {
  return sitesOf(layout).flatMap((site) =>
    names.filter((name) => name in hostsOf(layout, site)).map((service) => ({ service, site })),
  )
}

/** The region nearest to a client area. For a region, returns the region itself. */
export function nearestRegion(layout: Layout, site: Site): Region {
  return isArea(layout, site) ? valueForSite(layout.areas, site) : site
}

/** One-way delay of a link that no fault has changed, ms. */
export function baseDelayMs(layout: Layout, from: Site, to: Site): number {
  const stated = configuredDelayMs(layout.links, from, to)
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
    throw new RangeError(`host number ${host} is outside the range 1..15`)
  return (siteIndex(layout, site) << hostBits) + host
}

/** The site that an address belongs to, given its last octet; undefined if there is none. */
export function siteOfOctet(layout: Layout, octet: number): Site | undefined {
  return sitesOf(layout)[octet >> hostBits]
}

/** The IP address at which the site `seenFrom` reaches host number `host` of `site`. */
export function addressOf(plan: AddressPlan, viewpoint: Site, site: Site, host: number): string {
  return `${plan.nets[siteIndex(plan, viewpoint)]}.${lastOctet(plan, site, host)}`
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
