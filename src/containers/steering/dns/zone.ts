// The records of the zone, as seen from one site.
import type { Answer } from 'dns-packet'
import { remoteAreasOf } from '#schema/topology/layout.ts'
import type { Site } from '#schema/topology/sites.ts'
import type { FailureMode } from '#schema/steering/agent.ts'
import { dnsNamesOf, dnsZone, splitGroup } from '#schema/steering/dns.ts'
import type { AddressBook } from '../addresses.ts'
import { chooseRegions, planRoute, type RoutingConfig, type RoutingState } from './routing.ts'

const kinds = ['writes', 'reads'] as const

/** The state needed to answer one query. */
export interface ZoneView {
  readonly config: RoutingConfig
  readonly book: AddressBook
  readonly state: RoutingState | null
  readonly isFailing: (mode: FailureMode) => boolean
  /** The location of the query's source address. */
  readonly resolverSite: Site
  /** A random number in [0, 1]. */
  readonly point: number
}

/** Resolvers cache a negative answer for the lower of this record's TTL and its `minimum` (RFC 2308, section 5). */
export function startOfAuthority({ topology, settings }: RoutingConfig): Answer {
  const ttl = settings['negative-ttl'] / 1000
  const names = { mname: `dns.${topology.regions[0]}.${dnsZone}`, rname: `hostmaster.${dnsZone}` }
  const data = { ...names, serial: 1, refresh: 3600, retry: 600, expire: 86_400, minimum: ttl }
  return { type: 'SOA', name: dnsZone, ttl, data }
}

/** The strings of one TXT record for each region's health and each area's routes. */
function describeState(config: RoutingConfig, state: RoutingState): string[][] {
  return config.origins.dataSets.flatMap((dataSet) => [
    ...dataSet.regions.map((region) => [
      `${dataSet.name} in ${region} is ${state.health[dataSet.name]?.levels[region]}`,
    ]),
    ...remoteAreasOf(config.topology).flatMap((site) =>
      kinds.map((kind) => {
        const split = Object.entries(planRoute(config, state, { dataSet, kind, site }).split)
        const parts = split.map(([region, fraction]) => `${region}=${Math.round(fraction * 100)}%`)
        return [`${dnsNamesOf(dataSet.name)[kind]} from ${site}`, ...(parts.length > 0 ? parts : ['all regions'])]
      }),
    ),
  ])
}

/** Returns the records of all types for a lower-case name in the zone, or the error code. */
export function recordsOf(name: string, site: Site, view: ZoneView): Answer[] | 'nameError' | 'serverFailure' {
  const { config, book, state, point } = view
  const ttl = config.settings.ttl / 1000
  const addresses = (all: readonly (string | null)[]): Answer[] | 'serverFailure' =>
    all.some(Boolean) ? all.flatMap((data) => (data ? { type: 'A', name, ttl, data } : [])) : 'serverFailure'
  const { group, rest } = splitGroup(name)
  for (const dataSet of config.origins.dataSets) {
    const kind = kinds.find((candidate) => dnsNamesOf(dataSet.name)[candidate] === rest)
    if (kind === undefined) continue
    if (view.isFailing('empty')) return []
    const regions = state ? chooseRegions(config, state, { dataSet, kind, site }, { group, point }) : []
    return addresses(regions.map((region) => book.originAddress(region, site)))
  }
  if (name === `_status.${dnsZone}`)
    return state ? describeState(config, state).map((data) => ({ type: 'TXT', name, ttl: 0, data })) : 'serverFailure'
  const servers = config.topology.regions.map((region) => `dns.${region}.${dnsZone}`)
  if (name === dnsZone)
    return [startOfAuthority(config), ...servers.map((data): Answer => ({ type: 'NS', name, ttl, data }))]
  if (servers.includes(name)) return addresses([book.hostAddress(name.slice(0, -dnsZone.length - 1), site)])
  // A name with names below it exists, though it has no records (RFC 8020).
  return servers.includes(`dns.${name}`) ? [] : 'nameError'
}
