// The addresses of a world in which each site has its own /24 network.
// From site k, host h of site j has the last octet 16j+h in k's network.
import { z } from 'zod'
import { type Layout, siteIndex, sitesOf } from './layout.ts'
import { type LinkClass, linkClasses, type Site } from './sites.ts'

/** A layout with its addresses. `nets`: the prefix of each site's network, such as `198.18.0`, in the order of `sitesOf`. */
export type AddressPlan = Layout & Readonly<{ nets: readonly string[] }>

/** Host number and link class, by site and service. The WAN reads this table as JSON from FIREDRILL_HOSTS. */
export const hostTable = z.record(z.string(), z.record(z.string(), z.tuple([z.number(), z.enum(linkClasses)])))

export type SiteNetworks = AddressPlan & Readonly<{ hostTable: z.infer<typeof hostTable> }>

/** A site's hosts, including the WAN. */
export function hostsIn(networks: SiteNetworks, site: Site): readonly (readonly [string, [number, LinkClass]])[] {
  return [...Object.entries(networks.hostTable[site] ?? {}), ['wan', [siteHosts.wan, 'app']]]
}

/** Host numbers reserved in every site: its steering container, if any, Docker's own bridge (the network's gateway), and the WAN. */
export const siteHosts = { steering: 13, bridge: 14, wan: 15 } as const

/** Last octet of an uplink in the network of a site on a remote host. It lies above the addresses of all sites. */
export const uplinkOctet = 254

/** Bits of a host's number: a site has 16 addresses in the /24 of each site, so that 15 sites fit into one. */
export const hostBits = 4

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

/** The IP address at which the site `viewpoint` reaches host number `host` of `site`. */
export function addressOf(plan: AddressPlan, viewpoint: Site, site: Site, host: number): string {
  return `${plan.nets[siteIndex(plan, viewpoint)]}.${lastOctet(plan, site, host)}`
}
