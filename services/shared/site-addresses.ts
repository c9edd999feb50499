// The addresses of hosts in a world with a network per site (src/schema/world/site-networks.ts).
import { z } from 'zod'
import { linkClasses, type Site } from '#schema/topology/sites.ts'
import { type AddressPlan, hostBits } from '#schema/world/site-networks.ts'
import { type Layout, siteIndex } from '#schema/topology/layout.ts'

/** Host number and link class, by site and service. The WAN reads this table as JSON from FIREDRILL_HOSTS. */
export const hostTable = z.record(z.string(), z.record(z.string(), z.tuple([z.number(), z.enum(linkClasses)])))

export type SiteNetworks = AddressPlan & Readonly<{ hostTable: z.infer<typeof hostTable> }>

/** Host numbers reserved in every site: its steering container, if any, Docker's own bridge (the network's gateway), and the WAN. */
export const siteHosts = { steering: 13, bridge: 14, wan: 15 } as const

/**
 * Last octet of host `host` of `site`, the same as seen from every site.
 * Errors: RangeError if the host number is outside 1..15.
 */
export function lastOctet(layout: Layout, site: Site, host: number): number {
  if (!Number.isInteger(host) || host < 1 || host >= 2 ** hostBits)
    throw new RangeError(`host number ${host} is outside the range 1..15`)
  return (siteIndex(layout, site) << hostBits) + host
}

/** The IP address at which the site `viewpoint` reaches host number `host` of `site`. */
export function addressOf(plan: AddressPlan, viewpoint: Site, site: Site, host: number): string {
  return `${plan.nets[siteIndex(plan, viewpoint)]}.${lastOctet(plan, site, host)}`
}
