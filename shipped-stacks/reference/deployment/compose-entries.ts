// The services, networks and volumes of the reference stack. docker-compose.yml is the result for the default topology.
import { areasOf, mapSites } from '#schema/topology/layout.ts'
import { dataSetsOf, portsOf } from '#services/shared/reference/data-set.ts'
import { hasClockLibrary, type ReferenceTopology } from '#services/shared/reference/topology.ts'
import { withClock } from '#schema/faults/clock-skew.ts'
import { ports, type Region } from '#schema/topology/sites.ts'
import type { Origins } from '#schema/steering/agent.ts'
import { steeringOf } from '#schema/steering/settings.ts'
import {
  busyNode,
  clock,
  fullSizeResources,
  siteComposeFile,
  type SiteContainer,
  walSysctls,
  withSteering,
} from '#services/shared/site-containers.ts'
import { servicePorts } from '#services/shared/ports.ts'
import type { StackComposeFile, WorldAllocation } from '#schema/world/compose-file.ts'
import type { Service } from '#schema/topology/service.ts'
import type { RegionHost } from '#services/shared/reference/host-numbers.ts'
import { patterns } from '#services/shared/reference/patterns/patterns.ts'
import { fullMemoryMiB, type Host, type ReferenceService, referenceServices } from './services.ts'
import { siteRole } from './roles.ts'

type Settings = SiteContainer['settings']

const withDisk: readonly Host[] = ['postgres', 'redis', 'kafka', 'objects', 'etcd']
const withSecrets: readonly Host[] = ['postgres', 'objects', 'controller', 'gate', 'bridge', 'client']

function imageOf(topology: ReferenceTopology, definition: ReferenceService): string {
  const image = withDisk.includes(definition.service) ? definition.service : 'services'
  return hasClockLibrary(topology) && definition.clock !== undefined ? withClock(image) : image
}

const clockVariables = (topology: ReferenceTopology): Record<string, string> => (hasClockLibrary(topology) ? clock : {})

function appSettings(topology: ReferenceTopology, region: Region): Settings {
  const database = {
    PGHOST: `postgres.${region}`,
    PGPORT: `${servicePorts.postgres}`,
    PGUSER: 'app',
    PGDATABASE: 'firedrill',
  }
  const environment = { PORT: `${ports.app}`, ...database }
  if (topology.app !== null) return { environment }
  const offsets = dataSetsOf(topology).map((dataSet) => portsOf(dataSet).app - ports.app)
  const objects = topology.attachments ? { OBJECTS: `objects.${region}` } : {}
  return {
    command: [...busyNode, 'services/shop/main.cjs'],
    environment: { ...clockVariables(topology), ...environment, ...objects, DATABASES: offsets.join(',') },
  }
}

function hostSettings(topology: ReferenceTopology, { service, site }: ReferenceService): Settings {
  if (service === 'app') return appSettings(topology, site as Region)
  if (service === 'client') return { environment: { FIREDRILL_MODULE: 'services/drivers/orders/clients.ts' } }
  const environment = clockVariables(topology)
  const members = { FIREDRILL_REGIONS: topology.regions.join(','), FIREDRILL_WITNESS: topology.witness ?? '' }
  return {
    gate: { command: [...busyNode, 'services/gate/main.cjs'], environment },
    postgres: {
      stop_grace_period: '5s',
      shm_size: '128m',
      mem_limit: `${fullMemoryMiB('postgres')}m`,
      // The agent starts and signals Postgres as another user, manages that user's files, and tunes the route.
      cap_add: ['CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'KILL', 'NET_ADMIN', 'SETGID', 'SETUID'],
      sysctls: walSysctls,
      environment,
    },
    redis: { environment },
    objects: { command: [...busyNode, 'services/objects/main.cjs'], sysctls: walSysctls, environment },
    kafka: { mem_limit: `${fullMemoryMiB('kafka')}m`, environment },
    // Once the cluster has formed, a member without data must rejoin it rather than bootstrap a new one.
    etcd: { environment: { ...environment, ...members, FIREDRILL_ETCD: '${FIREDRILL_WORLD_STATE:-new}' } },
    controller: { command: ['node', 'orchestrator/controller/main.cjs'], environment },
    bridge: { command: ['node', 'services/bridge/main.cjs'], environment },
  }[service]
}

/**
 * Containers use 1.3 GiB with three regions, 1.9 GiB with a second data set and 2.6 GiB with five regions. The total
 * allows for machines of nominally 3 or 4 GiB reporting slightly less. A gate accounts for its whole region.
 */
function memoryGiB(topology: ReferenceTopology, host: Host): number {
  if (host === 'client') return 0.35 / areasOf(topology).length
  return host === 'gate' ? 0.45 + 0.2 * Object.keys(topology['more-data-sets']).length : 0
}

function container(topology: ReferenceTopology, definition: ReferenceService): SiteContainer {
  const { service } = definition
  const common = {
    ...definition,
    image: imageOf(topology, definition),
    settings: hostSettings(topology, definition),
    hasVolume: withDisk.includes(service),
    hasSecrets: withSecrets.includes(service),
    memoryGiB: memoryGiB(topology, service),
  }
  if (service === 'app' && topology.app !== null) return { ...common, userImage: topology.app }
  return common
}

export function containersOf(topology: ReferenceTopology): readonly SiteContainer[] {
  const containers = referenceServices(topology).map((service) => container(topology, service))
  return withSteering(topology, containers)
}

export function originsOf(topology: ReferenceTopology): Origins {
  return {
    hosts: mapSites(topology.regions, (region) => `gate.${region}`),
    dataSets: dataSetsOf(topology).map(({ name, home, place }) => {
      return { name, home, regions: [...topology.regions], port: portsOf({ place }).app }
    }),
    healthUrl: steeringOf(topology)['health-check'].url ?? null,
    // Slightly above the gate's write timeout of 2.5 s.
    timeoutMs: 2900,
  }
}

export function referenceEntries(topology: ReferenceTopology, allocation: WorldAllocation): StackComposeFile {
  return siteComposeFile(topology, allocation, {
    containers: containersOf(topology),
    origins: originsOf(topology),
    siteRole: (site) => siteRole(topology, site),
    wan: { environment: { FIREDRILL_MODULE: 'services/wan/module.ts' } },
  })
}

/**
 * The services that run in every pattern and are mostly idle. At one core each, they would dominate the cost of a
 * standby.
 */
const helpers: readonly string[] = ['controller', 'etcd', 'objects']
const helperCpus = 0.1

export function sizedServices(topology: ReferenceTopology): readonly Service[] {
  const { standby } = patterns[topology.pattern]
  return containersOf(topology).map((container) => {
    const full = { ...fullSizeResources(container), ...(helpers.includes(container.service) && { cpus: helperCpus }) }
    if (standby === null) return { ...container, reserved: full }
    const host = container.service as RegionHost
    const cpus = standby.cpus[host]
    const applies = {
      dead: standby.stopped.includes(host),
      cpu: cpus !== undefined,
      memory: standby.halved?.includes(host),
    }
    const atStandby = (['dead', 'cpu', 'memory'] as const).filter((type) => applies[type])
    if (container.site === topology.home) return { ...container, atStandby, reserved: full }
    if (applies.dead) return { ...container, atStandby }
    const memoryBytes = applies.memory ? full.memoryBytes / 2 : full.memoryBytes
    return { ...container, atStandby, reserved: { cpus: cpus ?? full.cpus, memoryBytes } }
  })
}
