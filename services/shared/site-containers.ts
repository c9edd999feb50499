// The compose file of a stack in which each site has its own network (src/schema/world/site-networks.ts).
import { clockLibrary } from '#schema/faults/clock-skew.ts'
import { sitesOf } from '#schema/topology/layout.ts'
import type { AddressPlan } from '#schema/world/site-networks.ts'
import type { Site } from '#schema/topology/sites.ts'
import type { Origins } from '#schema/steering/agent.ts'
import type { Topology } from '#schema/topology/topology.ts'
import type { Resources, Service } from '#schema/topology/service.ts'
import {
  type ComposeEntry,
  composeKey,
  secretsMount,
  type StackComposeFile,
  type WorldAllocation,
} from '#schema/world/compose-file.ts'
import { defaultMemoryMiB, parseBytes } from '#schema/topology/capacity.ts'
import { roleLabel, siteLabel } from '#schema/world/labels.ts'
import { steeringContainers } from '#schema/steering/modes.ts'
import { addressOf, lastOctet, siteHosts, type SiteNetworks } from './site-addresses.ts'

export interface SiteService extends Service {
  readonly site: Site
  /** A stack may use 1 to 12, each once per site. */
  readonly hostNumber: number
}

export interface SiteContainer extends SiteService {
  /** One of firedrill's images, such as `node`. */
  readonly image: string
  /** Overrides the defaults. */
  readonly settings: ComposeEntry & { readonly environment?: Readonly<Record<string, string>> }
  readonly hasSecrets: boolean
}

/** With the 1 MiB young generation of the other services, a busy server spends 10% of its time collecting garbage. */
export const busyNode = ['node', '--max-semi-space-size=4']

/** Lets the clock-skew fault shift the wall clock. */
export const clock = { LD_PRELOAD: clockLibrary }

/** Tuning for streaming over 80 ms links: large initial buffers and no slow start after idle. */
export const walSysctls = {
  'net.ipv4.tcp_slow_start_after_idle': '0',
  'net.ipv4.tcp_no_metrics_save': '1',
  'net.ipv4.tcp_rmem': '4096 4194304 8388608',
  'net.ipv4.tcp_wmem': '4096 1048576 8388608',
}

/** Appends the containers of the topology's steering mode to a stack's own. */
export function withSteering<Own extends SiteService>(
  topology: Topology,
  own: readonly Own[],
): (Own | SiteContainer)[] {
  const added = steeringContainers(topology).map((container) => {
    const owner = own.find(({ site, service }) => site === container.site && service === container.sharesNetworkWith)
    return { ...container, hostNumber: owner?.hostNumber ?? siteHosts.steering, hasSecrets: true }
  })
  return [...own, ...added]
}

export function hostTableOf(services: readonly SiteService[]): SiteNetworks['hostTable'] {
  const table: SiteNetworks['hostTable'] = {}
  const sorted = services.toSorted((left, right) => left.hostNumber - right.hostNumber)
  for (const { site, service, hostNumber, linkClass } of sorted) (table[site] ??= {})[service] = [hostNumber, linkClass]
  return table
}

function hostNames(plan: AddressPlan, services: readonly SiteService[], viewpoint: Site): readonly string[] {
  const octet = ({ site, hostNumber }: SiteService): number => lastOctet(plan, site, hostNumber)
  const names = services
    .toSorted((left, right) => octet(left) - octet(right))
    .map(({ hostname, site, hostNumber }) => `${hostname}:${addressOf(plan, viewpoint, site, hostNumber)}`)
  return [...names, `wan:${addressOf(plan, viewpoint, viewpoint, siteHosts.wan)}`]
}

function networkSettings(plan: AddressPlan, hosts: readonly string[] | undefined, own: SiteService): ComposeEntry {
  const { site, hostNumber, sharesNetworkWith: service } = own
  if (service !== undefined) return { network_mode: `service:${composeKey({ site, service })}` }
  return {
    extra_hosts: hosts,
    // Keeps queries for other names inside the world (src/containers/wan/third-parties.ts).
    dns: [addressOf(plan, site, site, siteHosts.wan)],
    // Docker 28 would generate a new address at every start, and stale ARP entries must not add to an RTO.
    mac_address: `02:fd:00:00:00:${lastOctet(plan, site, hostNumber).toString(16).padStart(2, '0')}`,
    networks: { [`site-${site}`]: { ipv4_address: addressOf(plan, site, site, hostNumber) } },
  }
}

/** @param stack `siteRole` gives the `failover_role` of a site's network, and `wan` has additions to the WAN */
export function siteComposeFile(
  topology: Topology,
  allocation: WorldAllocation,
  stack: Readonly<{
    containers: readonly SiteContainer[]
    origins: Origins
    siteRole(site: Site): string
    wan?: SiteContainer['settings']
  }>,
): StackComposeFile {
  const { containers } = stack
  const plan = { ...topology, nets: allocation.prefixes }
  const nets = { FIREDRILL_NETS: plan.nets.join(',') }
  const bySite = <Value>(prefix: string, valueOf: (site: Site, index: number) => Value): Record<string, Value> =>
    Object.fromEntries(sitesOf(plan).map((site, index) => [`${prefix}-${site}`, valueOf(site, index)]))
  const hosts = bySite('hosts', (site) => hostNames(plan, containers, site))
  const entryOf = (container: SiteContainer): ComposeEntry => {
    const { service, site, settings } = container
    const environment = { ...nets, ...settings.environment }
    const entry = { ...settings, environment, ...networkSettings(plan, hosts[`hosts-${site}`], container) }
    const volumes = container.hasSecrets ? [secretsMount] : []
    if (container.hasVolume) volumes.push(`${composeKey(container)}:/var/lib/firedrill/${service}`)
    return volumes.length > 0 ? { ...entry, volumes } : entry
  }
  const volumeOf = ({ site, role }: SiteContainer) => ({ labels: { [siteLabel]: site, [roleLabel]: role } })
  return {
    origins: stack.origins,
    fragments: {
      nets,
      'wal-sysctls': walSysctls,
      ...hosts,
    },
    services: {
      ...Object.fromEntries(containers.map((container) => [composeKey(container), entryOf(container)])),
      wan: {
        image: `firedrill-services:${allocation.tag}`,
        ...stack.wan,
        environment: {
          ...nets,
          FIREDRILL_ADDRESSING: 'services/wan/site-addressing.ts',
          FIREDRILL_HOSTS: JSON.stringify(hostTableOf(containers)),
          ...stack.wan?.environment,
        },
        networks: bySite('site', (site) => ({ ipv4_address: addressOf(plan, site, site, siteHosts.wan) })),
      },
    },
    networks: bySite('site', (site, index) => ({
      internal: true,
      // The host has no address here, so its other users cannot reach the stores (contributing/decisions.md#no-host-address).
      driver_opts: { 'com.docker.network.bridge.inhibit_ipv4': 'true' },
      labels: { [siteLabel]: site, [roleLabel]: stack.siteRole(site) },
      ipam: {
        config: [{ subnet: `${plan.nets[index]}.0/24`, gateway: addressOf(plan, site, site, siteHosts.bridge) }],
      },
    })),
    volumes: Object.fromEntries(
      containers.flatMap((container) => (container.hasVolume ? [[composeKey(container), volumeOf(container)]] : [])),
    ),
  }
}

/** firedrill's own containers have no CPU limit at full size, and count as one core. */
export function fullSizeResources({ settings }: SiteContainer): Resources {
  return { cpus: 1, memoryBytes: parseBytes(settings['mem_limit'] ?? `${defaultMemoryMiB}m`) }
}
