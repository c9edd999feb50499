// The parts of a compose file that every world has: the WAN, the load clients, container defaults and labels.
import { ports } from '#schema/topology/sites.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { wanSysctls } from '#schema/world/wan.ts'
import { escapeDollars } from '#util/json-strings.ts'
import { type Service, targetName } from '#schema/topology/service.ts'
import {
  type ComposeEntry,
  type ComposeFile,
  composeKey,
  secretsMount,
  type WorldAllocation,
} from '#schema/world/compose-file.ts'
import { cpuShares, defaultMemoryMiB } from '#schema/topology/capacity.ts'
import { roleLabel, serviceLabel, siteLabel } from '#schema/world/labels.ts'
import { steeringContainers } from '#schema/steering/modes.ts'
import { isRemoteArea } from '#schema/topology/layout.ts'
import type { PreparedWorld } from '../deployment.ts'
import { secretsVariable } from '../redact.ts'
import { listServices } from '../registry.ts'
import { withDisks } from '../disks/plan.ts'
import { creationIdLabel, worldLabel } from './world-containers.ts'

type Variables = Readonly<Record<string, string>>

export const fingerprintLabel = 'firedrill.fingerprint'
/**
 * The labels for the image tag and the network prefixes let another installation regenerate the world's compose file.
 */
export const tagLabel = 'firedrill.tag'
export const prefixesLabel = 'firedrill.prefixes'

/** The defaults for containers with firedrill's own images. Only a runaway process reaches the limits. */
export const containerDefaults = {
  init: true,
  restart: 'no',
  stop_grace_period: '2s',
  cap_drop: ['ALL'],
  security_opt: ['no-new-privileges'],
  cgroup_parent: '${FIREDRILL_CGROUP_PARENT:-}',
  pids_limit: 512,
  mem_limit: `${defaultMemoryMiB}m`,
  logging: { driver: 'json-file', options: { 'max-size': '50m', 'max-file': '2' } },
} as const
/**
 * The log of a user's service holds about a minute of output at 50,000 lines per second, so that the lines about an
 * outage have not been rotated away by the end of the drill.
 */
const userLogging = { driver: 'json-file', options: { 'max-size': '100m', 'max-file': '5' } }

/** Tunes Node for many small processes: young generations of 1 MiB, one allocator arena, few helper threads. */
const nodeTuning = {
  NODE_OPTIONS: '--max-semi-space-size=1 --max-old-space-size=128 --v8-pool-size=1',
  UV_THREADPOOL_SIZE: '2',
  MALLOC_ARENA_MAX: '1',
}

export function serviceLabels({ site, service, role }: Pick<Service, 'site' | 'service' | 'role'>): Variables {
  return { ...(site === null ? {} : { [siteLabel]: site }), [serviceLabel]: service, [roleLabel]: role }
}

function worldEnvironment(topology: Topology, world: string): Variables {
  return {
    FIREDRILL_WORLD: world,
    FIREDRILL_TOPOLOGY: escapeDollars(JSON.stringify(topology)),
    FIREDRILL_LOG_LEVEL: '${FIREDRILL_LOG_LEVEL:-info}',
    // Compose passes the proxies in ~/.docker/config.json to containers, but all of a world's traffic is internal.
    NO_PROXY: '*',
    no_proxy: '*',
  }
}

/**
 * The WAN needs root for its tunnel, routes and addresses; DAC_OVERRIDE to write to the stack's volumes; and NET_RAW
 * for gratuitous ARP.
 */
export const wanPrivileges = {
  user: 'root',
  cap_add: ['DAC_OVERRIDE', 'NET_ADMIN', 'NET_RAW'],
  devices: ['/dev/net/tun:/dev/net/tun'],
  sysctls: wanSysctls,
}

const clientSettings = {
  command: ['node', 'src/containers/client/main.cjs'],
  mem_limit: '1g',
  cpu_shares: cpuShares.client,
}

type ContainerEntry = ComposeEntry & { readonly environment?: Variables; readonly labels?: Variables }

/** Completes a stack's entry for one container. @param origins the variable with the destinations of steered traffic */
function completeEntry(
  topology: Topology,
  allocation: WorldAllocation,
  origins: Variables,
  service: Service,
  entry: ContainerEntry,
): ComposeEntry {
  const { kind, site, image, userImage } = service
  const labels = { ...entry.labels, ...serviceLabels(service) }
  // For a user's own image, override only two settings. The log driver must be one that firedrill can read, with a size
  // limit. The parent cgroup must be that of the world's other containers, so that all compete equally for the CPU.
  if (image === undefined) {
    const isSilent = (entry['logging'] as { driver?: string } | undefined)?.driver === 'none'
    const logging = isSilent ? { driver: 'none' } : userLogging
    return { ...entry, labels, logging, cgroup_parent: containerDefaults.cgroup_parent }
  }

  const defaults = { ...containerDefaults, image: userImage ?? `firedrill-${image}:${allocation.tag}` }
  if (kind === 'pod' || kind === 'disks') return { ...defaults, ...entry, labels }

  const settings = { cpu_shares: service.cpuShares }
  const environment = { ...worldEnvironment(topology, allocation.world), FIREDRILL_SITE: site }
  if (userImage === undefined) Object.assign(environment, nodeTuning)
  const steering = steeringContainers(topology).find((container) => targetName(container) === targetName(service))
  if (steering !== undefined) {
    Object.assign(settings, steering.settings, { volumes: [secretsMount] })
    Object.assign(environment, origins)
  } else if (kind === 'client') {
    Object.assign(settings, clientSettings, { volumes: [secretsMount] })
    if (site !== null && isRemoteArea(topology, site)) Object.assign(environment, origins)
  }
  return { ...defaults, ...settings, ...entry, environment: { ...environment, ...entry.environment }, labels }
}

/** Enough placeholder prefixes for any stack. */
const maxNetworks = 255

/**
 * The allocation for a compose file that the user runs without `firedrill up`. Nothing then checks for conflicts with
 * the host's routes, so it uses the benchmarking range instead of a private one.
 */
export function defaultAllocation(networkCount = maxNetworks): WorldAllocation {
  const prefixes = Array.from({ length: networkCount + 1 }, (_, index) => `198.18.${index}`)
  return { world: 'default', creationId: 'by-compose', prefixes, tag: 'latest' }
}

/**
 * Adds the testbed to a stack's entries.
 * @param allocation has one more prefix than the stack requested, for the out-of-band network, because Docker's own
 *   address pool may be exhausted
 * @param port the published port of the gateway; null lets Docker choose
 */
export function worldComposeFile(
  topology: Topology,
  stack: PreparedWorld,
  allocation: WorldAllocation,
  port: number | null = null,
): ComposeFile {
  const { world, creationId, prefixes, tag } = allocation
  const stated = stack.composeFile({ ...allocation, prefixes: prefixes.slice(0, -1) })
  const { origins: destinations, ...file } = withDisks(topology, allocation, stated)
  const settings = worldEnvironment(topology, world)
  const origins: Variables = destinations ? { FIREDRILL_ORIGINS: JSON.stringify(destinations) } : {}
  const services = { ...file.services }
  for (const service of listServices(topology).filter(({ kind }) => kind !== 'wan')) {
    const key = composeKey(service)
    services[key] = completeEntry(topology, allocation, origins, service, services[key] ?? {})
  }
  const added: { environment?: Variables; networks?: object; volumes?: readonly string[] } = file.services['wan'] ?? {}
  const wan = {
    ...containerDefaults,
    image: `firedrill-node:${tag}`,
    command: ['node', 'src/containers/wan/main.cjs'],
    cpu_shares: cpuShares.wan,
    ...wanPrivileges,
    ports: [`\${FIREDRILL_PUBLISH:-127.0.0.1}:\${FIREDRILL_PORT:-${port ?? ''}}:${ports.gateway}`],
    ...added,
    environment: { ...settings, ...nodeTuning, ...added.environment, ...secretsVariable(stack.secrets) },
    labels: serviceLabels({ site: null, service: 'wan', role: 'wan' }),
    volumes: ['secrets:/run/firedrill', 'wan:/var/lib/firedrill/wan', ...(added.volumes ?? [])],
    networks: { oob: { priority: 1000 }, ...added.networks },
  }
  const labels = {
    [worldLabel]: world,
    [creationIdLabel]: creationId,
    [tagLabel]: tag,
    [prefixesLabel]: prefixes.join(','),
    ...(stack.fingerprint === '' ? {} : { [fingerprintLabel]: stack.fingerprint }),
  }
  const labelled = (entries: Record<string, ComposeEntry & { labels?: object }>): Record<string, ComposeEntry> =>
    Object.fromEntries(
      Object.entries(entries).map(([key, entry]) => [key, { ...entry, labels: { ...entry.labels, ...labels } }]),
    )
  const fragments = { container: containerDefaults, settings, 'node-tuning': nodeTuning, labels }
  if (destinations) Object.assign(fragments, { origins })
  const ofWan = { labels: { [roleLabel]: 'wan' } }
  return {
    ...file,
    fragments: { ...fragments, ...file.fragments },
    services: labelled({ ...services, wan }),
    networks: labelled({
      ...file.networks,
      oob: { ...ofWan, ipam: { config: [{ subnet: `${prefixes.at(-1)}.0/24` }] } },
    }),
    volumes: labelled({ ...file.volumes, secrets: ofWan, wan: ofWan }),
  }
}
