// The addresses of a world in which each site has its own /24 network.
// From site k, host h of site j has the last octet 16j+h in k's network.
import { type Layout, sitesOf } from '../topology/layout.ts'
import type { Site } from '../topology/sites.ts'

/** A layout with its addresses. `nets`: the prefix of each site's network, such as `172.16.128`, in the order of `sitesOf`. */
export type AddressPlan = Layout & Readonly<{ nets: readonly string[] }>

/** Last octet of an uplink in the network of a site on a remote host. It lies above the addresses of all sites. */
export const uplinkOctet = 254

/** Bits of a host's number: a site has 16 addresses in the /24 of each site, so that 15 sites fit into one. */
export const hostBits = 4

/** The site that an address belongs to, given its last octet; undefined if there is none. */
export function siteOfOctet(layout: Layout, octet: number): Site | undefined {
  return sitesOf(layout)[octet >> hostBits]
}
