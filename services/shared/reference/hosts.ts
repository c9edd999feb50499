// The hosts of the reference stack in each site.
import { isRemoteArea, type Layout } from '#schema/topology/layout.ts'
import type { LinkClass, Region, Site } from '#schema/topology/sites.ts'
import { type StoreName, storeNames, stores } from './stores.ts'
import { areaHosts, regionHosts, witnessHosts } from './host-numbers.ts'

export type ReferenceLayout = Layout &
  Readonly<{
    /** The regions of each store that is dormant or lost in the others. A drill observes this; it is not a setting. */
    stores?: Readonly<Partial<Record<StoreName, readonly Region[]>>> | undefined
    /** Each region has an object store, and the primary archives into it. */
    backups?: boolean | undefined
    /** Each region has an object store, and the app keeps attachments in it. */
    attachments?: boolean | undefined
  }>

export function hasObjectStores({ attachments, backups }: Pick<ReferenceLayout, 'attachments' | 'backups'>): boolean {
  return attachments === true || backups === true
}

/** The regions in which the store contains client data, in topology order. */
export function regionsWith(
  layout: Pick<ReferenceLayout, 'regions' | 'stores' | 'attachments'>,
  store: StoreName,
): readonly Region[] {
  if (store === 'objects' && layout.attachments !== true) return []
  const stated = layout.stores?.[store]
  return stated === undefined ? layout.regions : layout.regions.filter((region) => stated.includes(region))
}

/** Filters `names` to the stores that exist in at least one region. */
export function storesIn<Name extends StoreName>(
  layout: Pick<ReferenceLayout, 'regions' | 'stores' | 'attachments'>,
  names: readonly Name[],
): readonly Name[] {
  return names.filter((store) => regionsWith(layout, store).length > 0)
}

/** The services of a site and their host numbers. */
export function hostsOf(layout: ReferenceLayout, site: Site): Readonly<Record<string, number>> {
  if (isRemoteArea(layout, site)) return areaHosts
  if (site === layout.witness) return witnessHosts
  const absent = storeNames.flatMap((store): readonly string[] =>
    regionsWith(layout, store).includes(site) ? [] : stores[store].hosts,
  )
  const isPresent = (host: string): boolean => (host === 'objects' ? hasObjectStores(layout) : !absent.includes(host))
  return Object.fromEntries(Object.entries(regionHosts).filter(([host]) => isPresent(host)))
}

/** The class of one end of a packet. The WAN itself and unknown hosts count as `app`. */
export function hostClass(layout: ReferenceLayout, site: Site, host: number): LinkClass {
  if (isRemoteArea(layout, site)) return 'app'
  switch (host) {
    case regionHosts.controller:
    case regionHosts.etcd:
      return 'control'
    case regionHosts.postgres:
      return 'replication'
    case regionHosts.kafka:
    case regionHosts.bridge:
    case regionHosts.redis:
      return 'kafka'
    case regionHosts.objects:
      return 'objects'
    default:
      return 'app'
  }
}
