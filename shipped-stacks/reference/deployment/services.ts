// The containers of the reference stack.
import { sitesOf } from '#schema/topology/layout.ts'
import type { AreaHost, RegionHost } from '#services/shared/reference/host-numbers.ts'
import { hostClass, hostsOf } from '#services/shared/reference/hosts.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { ports, type Region } from '#schema/topology/sites.ts'
import type { Service } from '#schema/topology/service.ts'
import { servicePorts } from '#services/shared/ports.ts'
import { cpuShares, defaultMemoryMiB } from '#schema/topology/capacity.ts'
import type { SiteService } from '#services/shared/site-containers.ts'
import { connectCommands } from '#services/shared/connect-commands.ts'

export type Host = RegionHost | AreaHost

export interface ReferenceService extends SiteService {
  readonly service: Host
}

/** A delay in these would be measured as network latency or detected as a failure. */
const critical = cpuShares.client
const { serving } = cpuShares
/**
 * The CPU weight of a primary's gate and Postgres. With less, they cannot clear the backlog that a switchover leaves.
 */
const bottleneck = 2 * critical
/** No client waits for these. */
const background = 512

type HostFacts = Pick<Service, 'isAuxiliary' | 'isSlowToStart' | 'hasControlApi'>

/** In start order. A host without `role` has the role of its region. */
export const hosts: Readonly<Record<Host, HostFacts & { port: number; cpuShares: number; role?: FailoverRole }>> = {
  etcd: { port: servicePorts.etcd, cpuShares: critical, role: 'quorum-member' },
  // Inside the container, the agent runs Postgres and bulk copies at a lower priority than its own.
  postgres: { port: ports.control, cpuShares: bottleneck, hasControlApi: true },
  controller: { port: ports.control, cpuShares: critical, role: 'arbiter', hasControlApi: true },
  redis: { port: servicePorts.redis, cpuShares: serving, isAuxiliary: true },
  app: { port: ports.app, cpuShares: critical },
  gate: { port: ports.control, cpuShares: bottleneck, hasControlApi: true },
  bridge: { port: ports.control, cpuShares: background, hasControlApi: true, isAuxiliary: true },
  objects: { port: ports.control, cpuShares: 2 * background, hasControlApi: true, isAuxiliary: true },
  client: { port: ports.control, cpuShares: critical, role: 'client' },
  kafka: { port: servicePorts.kafka, cpuShares: background, isAuxiliary: true, isSlowToStart: true },
}

/** `postgres` is the agent. Bridges and object stores are not timed, because they run at low priority by design. */
const drillFacts: Partial<Record<Host, Pick<SiteService, 'events' | 'isTimed'>>> = {
  controller: { events: 'required', isTimed: true },
  postgres: { events: 'optional', isTimed: true },
  gate: { isTimed: true },
}

export function configuredRole(site: string, home: Region): 'primary' | 'standby' {
  return site === home ? 'primary' : 'standby'
}

/** Excludes the steering containers. */
export function referenceServices(topology: ReferenceTopology): readonly ReferenceService[] {
  return sitesOf(topology).flatMap((site) => {
    const numbers = hostsOf(topology, site)
    const role = configuredRole(site, topology.home)
    return (Object.keys(hosts) as Host[]).flatMap((service): ReferenceService[] => {
      const hostNumber = numbers[service]
      if (hostNumber === undefined) return []
      const kind = service === 'client' ? 'client' : 'stack'
      const linkClass = hostClass(topology, site, hostNumber)
      // With attachments, every write waits for the object store.
      const own = { ...hosts[service], ...(service === 'objects' && topology.attachments && { cpuShares: serving }) }
      const facts = {
        ...drillFacts[service],
        clock: clockOf(topology, service),
        connectCommand: connectCommands[service],
      }
      return [{ service, site, kind, linkClass, hostNumber, hostname: `${service}.${site}`, role, ...own, ...facts }]
    })
  })
}

/** In `objects`, a skew affects replication and the catalog, but not the S3 gateway, which is a static Go binary. */
function clockOf(topology: ReferenceTopology, service: Host): Service['clock'] {
  if (service === 'client' || (service === 'app' && topology.app !== null)) return undefined
  return service === 'kafka' ? { isSensitive: true } : {}
}

/** The values of `roleLabel`. See contributing/world.md#the-failover_role-label. */
export const failoverRoles = [
  'primary',
  'standby',
  'arbiter',
  'quorum-member',
  'steering',
  'replica',
  'service',
  'job',
  'client',
  'wan',
] as const
export type FailoverRole = (typeof failoverRoles)[number]

const larger: Readonly<Partial<Record<RegionHost, number>>> = { postgres: 2048, kafka: 1024 }

export function fullMemoryMiB(host: RegionHost): number {
  return larger[host] ?? defaultMemoryMiB
}
