// Maps IPv4 addresses to sites and regions, for per-site networks (src/schema/world/site-networks.ts) and for shared ones.
import { lookup } from 'node:dns/promises'
import { isRemoteArea, remoteAreasOf, siteIndex, siteKeys, sitesOf } from '#schema/topology/layout.ts'
import { hostBits, siteOfOctet } from '#schema/world/site-networks.ts'
import type { Region, Site } from '#schema/topology/sites.ts'
import type { SteeringConfig } from '#util/config.ts'

type Config = Pick<SteeringConfig, 'topology' | 'origins' | 'addressPlan'>

const retryMs = 1000
const lastOctetOf = (address: string): number => Number(address.split('.')[3])

export class AddressBook {
  readonly #config: Config
  readonly #hosts: ReadonlyMap<string, string>

  /** @param hosts addresses by host name, as seen from any site */
  constructor(config: Config, hosts: ReadonlyMap<string, string>) {
    this.#config = config
    this.#hosts = hosts
  }

  /**
   * Locates an address, or a prefix of `bits` bits. `site` is null if it is unknown. The result holds for all addresses
   * that share the first `scope` bits (RFC 7871, section 7.2.1).
   */
  locate(address: string, bits = 32): { readonly site: Site | null; readonly scope: number } {
    const { topology, addressPlan } = this.#config
    if (addressPlan === null) {
      const owns = (site: Site) => ['client', 'resolver'].some((name) => this.#hosts.get(`${name}.${site}`) === address)
      return { site: remoteAreasOf(topology).find(owns) ?? null, scope: 32 }
    }
    const owner = sitesOf(topology).find((_, index) => bits >= 24 && address.startsWith(`${addressPlan.nets[index]}.`))
    if (owner === undefined || isRemoteArea(topology, owner)) return { site: owner ?? null, scope: 24 }
    // The WAN rewrites each site's addresses to one block of the region's network.
    const scope = 32 - hostBits
    return { site: bits < scope ? owner : (siteOfOctet(topology, lastOctetOf(address)) ?? null), scope }
  }

  /** The address at which `viewpoint` reaches a host, such as `dns.a`; null until the name has been resolved. */
  hostAddress(host: string, viewpoint: Site): string | null {
    const [address = null, plan] = [this.#hosts.get(host), this.#config.addressPlan]
    return address && plan ? `${plan.nets[siteIndex(plan, viewpoint)]}.${lastOctetOf(address)}` : address
  }

  /** The address at which `viewpoint` reaches a region's entry point, or null. */
  originAddress(region: Region, viewpoint: Site): string | null {
    return this.hostAddress(this.#config.origins.hosts[region] ?? '', viewpoint)
  }

  /** The region whose entry point has this address as seen from any site, or null. */
  regionOf(address: string): Region | null {
    const { topology, origins } = this.#config
    const owns = (region: Region) => sitesOf(topology).some((site) => this.originAddress(region, site) === address)
    return siteKeys(origins.hosts).find(owns) ?? null
  }
}

/**
 * Resolves the entry points and `otherHosts` once, since their addresses never change. Missing names are retried in
 * the background, one at a time, because each failing lookup can block a thread of libuv's small pool for seconds.
 */
export async function loadAddressBook(config: Config, otherHosts: readonly string[] = []): Promise<AddressBook> {
  const hosts = new Map<string, string>()
  const resolve = async (names: readonly string[]): Promise<void> => {
    for (const name of names) {
      const found = await lookup(name, { family: 4 }).catch(() => null)
      if (found !== null) hosts.set(name, found.address)
    }
    const missing = names.filter((name) => !hosts.has(name))
    if (missing.length > 0) setTimeout(() => void resolve(missing), retryMs).unref()
  }
  await resolve([...Object.values(config.origins.hosts), ...otherHosts])
  return new AddressBook(config, hosts)
}
