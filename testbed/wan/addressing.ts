// The two ways in which addresses map to sites: a network per site with address rewriting, or a table of shared addresses.
import { sitesOf } from '#protocol/layout.ts'
import {
  addressOf,
  type AddressPlan,
  hostBits,
  siteHosts,
  hostsIn,
  type SiteNetworks,
} from '#protocol/site-networks.ts'
import type { SharedNetwork } from '#protocol/shared-network.ts'
import { linkClasses, packetClass, type Site } from '#protocol/sites.ts'
import { ipv4, rewritePacket } from './rewrite.ts'
import type { SharedTable } from './shared-table.ts'

export type Addressing = SiteNetworks | SharedNetwork

/** Prepares an IPv4 packet for delivery and returns its flow index, or -1 if it must not be forwarded. */
export type Router = (view: DataView, at: number, length: number) => number

const classOfPair = linkClasses.map((from) => linkClasses.map((to) => linkClasses.indexOf(packetClass(from, to))))

/** The value of an address, or of a prefix such as `198.18.0`. */
export function netNumber(text: string): number {
  return text.split('.').reduce((sum, octet) => sum * 256 + Number(octet), 0)
}

/** The WAN's own address in a site. */
export function wanAddress(plan: AddressPlan, site: Site): string {
  return addressOf(plan, site, site, siteHosts.wan)
}

/** The address at which the WAN reaches each host, by names such as `client.na`. */
export function hostAddresses(addressing: Addressing): ReadonlyMap<string, string> {
  if ('wanAddresses' in addressing) return new Map(addressing.hosts.map(({ name, addresses }) => [name, addresses[0]!]))
  return new Map(
    sitesOf(addressing).flatMap((site) =>
      hostsIn(addressing, site).map(
        ([host, [number]]) => [`${host}.${site}`, addressOf(addressing, site, site, number)] as const,
      ),
    ),
  )
}

export function createRouter(table: SharedTable, addressing: Addressing): Router {
  return 'wanAddresses' in addressing ? lookupRouter(table, addressing) : rewritingRouter(table, addressing)
}

function lookupRouter(table: SharedTable, { hosts }: SharedNetwork): Router {
  const ends = new Map<number, { readonly site: number; readonly linkClass: number }>()
  for (const host of hosts) {
    if (host.site === null) continue
    const end = { site: table.sites.indexOf(host.site), linkClass: linkClasses.indexOf(host.class) }
    if (end.site < 0) throw new Error(`host ${host.name} is in site ${host.site}, which is not in the topology`)
    for (const address of host.addresses) ends.set(netNumber(address), end)
  }
  return (view, at) => {
    const from = ends.get(view.getUint32(at + ipv4.source))
    const to = ends.get(view.getUint32(at + ipv4.destination))
    if (from === undefined || to === undefined || from.site === to.site) return -1
    return table.flowIndex(from.site, to.site, classOfPair[from.linkClass]![to.linkClass]!)
  }
}

function rewritingRouter(table: SharedTable, plan: SiteNetworks): Router {
  const nets = plan.nets.map(netNumber)
  const classOfOctet = table.sites.flatMap((site) => {
    const classes = new Map(hostsIn(plan, site).map(([, host]) => host))
    return Array.from({ length: 2 ** hostBits }, (_, host) => linkClasses.indexOf(classes.get(host) ?? 'app'))
  })
  // Reused, to avoid an allocation per packet.
  const target = { source: 0, destination: 0, fromNet: 0, toNet: 0 }
  return (view, at, length) => {
    const source = view.getUint32(at + ipv4.source)
    const destination = view.getUint32(at + ipv4.destination)
    target.fromNet = destination >>> 8
    const from = nets.indexOf(target.fromNet)
    const to = (destination & 255) >>> hostBits
    if (from < 0 || to >= nets.length || to === from) return -1
    // A source in another network is an ICMP error (host unreachable, TTL exceeded) from the WAN's own kernel.
    const sourceOctet = source >>> 8 === target.fromNet ? source & 255 : (from << hostBits) + siteHosts.wan
    if (sourceOctet >>> hostBits !== from) return -1
    target.toNet = nets[to]!
    target.source = ((target.toNet << 8) | sourceOctet) >>> 0
    target.destination = ((target.toNet << 8) | (destination & 255)) >>> 0
    rewritePacket(view, at, length, target)
    return table.flowIndex(from, to, classOfPair[classOfOctet[sourceOctet]!]![classOfOctet[destination & 255]!]!)
  }
}
