// Maps addresses to sites: by a table of shared addresses, or by the module that a stack names in FIREDRILL_ADDRESSING.
import type { SharedNetwork } from '#schema/world/shared-network.ts'
import { linkClasses, packetClass, type Site } from '#schema/topology/sites.ts'
import type { RemoteHost, TransitNetwork } from '#schema/topology/hosts.ts'
import type { TestbedConfig } from '#util/config.ts'
import { parseAddress } from '#util/ipv4-address.ts'
import { importStackModule } from '#containers/stack-module.ts'
import { ipv4 } from './ipv4.ts'
import type { SharedTable } from './shared-table.ts'

export interface Attachment {
  readonly address: string
  /** The addresses that stand for the hosts of other sites on this network. The WAN answers ARP requests for them. */
  readonly proxied: readonly string[]
}

export interface Addressing {
  readonly attachments: readonly Attachment[]
  /** The destinations whose packets pass through the TUN device. */
  readonly routed: readonly string[]
  /** The address at which the WAN reaches each host, by names such as `client.na`. */
  readonly hosts: ReadonlyMap<string, string>
  createRouter(table: SharedTable): Router
  /**
   * This method and the next connect Docker networks on different hosts. This one runs in the WAN, and
   * `configureUplink` runs in the uplink container of each remote host.
   */
  attachRemoteSites?(hosts: readonly RemoteHost[], transit: TransitNetwork): void
  configureUplink?(sites: readonly Site[], wan: string): void
}

/** Prepares an IPv4 packet for delivery and returns its flow index, or -1 if it must not be forwarded. */
export type Router = (view: DataView, at: number, length: number) => number

export const classOfPair = linkClasses.map((from) =>
  linkClasses.map((to) => linkClasses.indexOf(packetClass(from, to))),
)

export async function loadAddressing(config: TestbedConfig): Promise<Addressing> {
  if (config.sharedNetwork !== null) return sharedAddressing(config.sharedNetwork)
  if (config.addressingModule === null) throw new Error('set FIREDRILL_SHARED_NETWORK or FIREDRILL_ADDRESSING')
  const stack = await importStackModule(config.addressingModule)
  return (stack as { createAddressing(config: TestbedConfig): Addressing }).createAddressing(config)
}

export function sharedAddressing(network: SharedNetwork): Addressing {
  return {
    attachments: network.wanAddresses.map((address) => ({ address, proxied: [] })),
    routed: network.hosts.flatMap(({ addresses }) => addresses),
    hosts: new Map(network.hosts.map(({ name, addresses }) => [name, addresses[0]!])),
    createRouter: (table) => lookupRouter(table, network),
  }
}

function lookupRouter(table: SharedTable, { hosts }: SharedNetwork): Router {
  const ends = new Map<number, { readonly site: number; readonly linkClass: number }>()
  for (const host of hosts) {
    if (host.site === null) continue
    const end = { site: table.sites.indexOf(host.site), linkClass: linkClasses.indexOf(host.class) }
    if (end.site < 0) throw new Error(`host ${host.name} is in site ${host.site}, which is not in the topology`)
    for (const address of host.addresses) ends.set(parseAddress(address), end)
  }
  return (view, at) => {
    const from = ends.get(view.getUint32(at + ipv4.source))
    const to = ends.get(view.getUint32(at + ipv4.destination))
    if (from === undefined || to === undefined) return -1
    return table.flowIndex(from.site, to.site, classOfPair[from.linkClass]![to.linkClass]!)
  }
}
