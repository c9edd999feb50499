// The addresses of the overlay network: one point-to-point VXLAN tunnel (RFC 7348) between each edge and each router.
// Both ends derive them from the topology. Only the outer addresses are looked up, because the WAN may rewrite them.
import { isRegion, type Layout, nearestFirst, remoteAreasOf, siteIndex } from '#schema/topology/layout.ts'
import type { Region, Site } from '#schema/topology/sites.ts'
import { anycastAddress } from '#schema/steering/agent.ts'

export const tunnelPrefix = 'vx'
const maxInterfaceName = 15
/** The outer IP, UDP and VXLAN headers and the inner Ethernet header. */
const tunnelOverheadBytes = 50

/** A BGP speaker: a region's router or an area's edge. */
export interface Speaker {
  readonly site: Site
  /** The host name of its network namespace. */
  readonly host: string
  /** From 1, unique in the world. */
  readonly id: number
  readonly asNumber: number
  /**
   * The address that this speaker announces. For an edge, it is from TEST-NET-2, and is the clients' source address in
   * every tunnel.
   */
  readonly address: string
}

/** An edge's peers are sorted nearest first. */
export type Peering = Readonly<{ self: Speaker; peers: readonly Speaker[] }>

/** @param regions the regions that have a router */
export function peeringOf(layout: Layout, own: Site, regions: readonly Region[]): Peering {
  const speaker = (site: Site): Speaker => {
    const id = siteIndex(layout, site) + 1
    const [service, address] = isRegion(layout, site) ? ['router', anycastAddress] : ['client', `198.51.100.${id}`]
    return { site, host: `${service}.${site}`, id, asNumber: 65_000 + id, address }
  }
  const peers = isRegion(layout, own) ? remoteAreasOf(layout) : nearestFirst(layout, own, regions)
  return { self: speaker(own), peers: peers.map(speaker) }
}

/** The interface that leads to `peer`, such as `vx1-a`. */
export const tunnelName = ({ id, site }: Speaker): string => `${tunnelPrefix}${id}-${site}`.slice(0, maxInterfaceName)

/** The number of a tunnel, below 256 because a world has at most 15 sites. */
const tunnelId = (one: Speaker, other: Speaker): number => Math.min(one.id, other.id) * 16 + Math.max(one.id, other.id)

/** The address of `end` inside its tunnel to `other`. */
export const tunnelAddress = (end: Speaker, other: Speaker): string => `169.254.${tunnelId(end, other)}.${end.id}`

/** Input for `ip -batch`. The fixed MAC addresses make ARP unnecessary, so a restart or a heal leaves no stale entry. */
export function tunnelCommands(self: Speaker, peer: Speaker, outerAddress: string, mtu = 1500): readonly string[] {
  const name = tunnelName(peer)
  const [ownMac, peerMac] = [self, peer].map(({ id }) => `02:00:00:00:00:0${id.toString(16)}`)
  const vxlan = `vxlan id ${tunnelId(self, peer)} remote ${outerAddress} dstport 4789 nolearning`
  return [
    `link add ${name} address ${ownMac} mtu ${mtu - tunnelOverheadBytes} type ${vxlan}`,
    `address add ${tunnelAddress(self, peer)}/24 dev ${name}`,
    `link set ${name} up`,
    `neighbor replace ${tunnelAddress(peer, self)} lladdr ${peerMac} dev ${name} nud permanent`,
  ]
}
