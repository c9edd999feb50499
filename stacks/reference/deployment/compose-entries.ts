// The services, networks and volumes of the reference stack. docker-compose.yml is the result for the default topology.
import { sitesOf } from '#protocol/layout.ts'
import { dataSetsInRegion, dataSetsOf, portsOf } from '#protocol/reference/data-set.ts'
import { addressOf, type AddressPlan, hostsOf, lastOctet, siteHosts } from '#protocol/reference/hosts.ts'
import { scriptVariables } from '#protocol/reference/script-variables.ts'
import type { ReferenceTopology } from '#protocol/reference/topology.ts'
import { type Area, ports, type Region, type Site } from '#protocol/sites.ts'
import type { ComposeEntry, ComposeFile, WorldAllocation } from '#world/deployment.ts'
import * as testbed from '#world/docker/testbed.ts'
import { siteLabel } from '#world/docker/world-containers.ts'
import { roleLabel } from '#world/failover-roles.ts'
import { fullMemoryMiB } from './full-memory.ts'
import { siteRole } from './roles.ts'
import { type Host, type ReferenceService, referenceServices } from './services.ts'

type Variables = Readonly<Record<string, string>>
type Settings = ComposeEntry & { readonly environment?: Variables }

const withDisk: readonly Host[] = ['postgres', 'redis', 'kafka', 'objects', 'etcd']
const withSecrets: readonly Host[] = ['postgres', 'objects', 'controller', 'gate', 'bridge', 'dns', 'client']

export function imageOf(host: Host): string {
  return [...withDisk, 'glb', 'resolver'].includes(host) ? host : 'node'
}

/** With the 1 MiB young generation of the other services, a busy gate spends 10% of its time collecting garbage. */
const busyNode = ['node', '--max-semi-space-size=4']

/** The clock-skew fault shifts the wall clock through libfaketime and this file. The monotonic clock is not affected. */
const clock = {
  LD_PRELOAD: '/usr/$$LIB/faketime/libfaketime.so.1',
  FAKETIME_TIMESTAMP_FILE: '/var/lib/firedrill-clock',
  FAKETIME_CACHE_DURATION: '1',
  FAKETIME_DONT_FAKE_MONOTONIC: '1',
  FAKETIME_DISABLE_SHM: '1',
  NO_FAKE_STAT: '1',
}
/** Redis, Kafka and etcd cannot have libfaketime preloaded (docs/decisions/013). */
const lateClock = { ...clock, LD_PRELOAD: '/usr/local/lib/clock/late-faketime.so' }

/** Tuning for WAL streaming over 80 ms links: large initial buffers and no slow start after idle. */
const walSysctls = {
  'net.ipv4.tcp_slow_start_after_idle': '0',
  'net.ipv4.tcp_no_metrics_save': '1',
  'net.ipv4.tcp_rmem': '4096 4194304 8388608',
  'net.ipv4.tcp_wmem': '4096 1048576 8388608',
}
/** Allows binding port 53 without root. This is the default in Docker, but not in every engine. */
const lowPorts = { 'net.ipv4.ip_unprivileged_port_start': '0' }

/**
 * Where the WAN mounts a region's size-limited Postgres volume. A tmpfs disappears with its last mount, so this keeps
 * the data while Postgres is down, and lets `disk-full` free it.
 */
export function diskFolder(region: string): string {
  return `/var/lib/firedrill/disks/${region}`
}

/** A tmpfs disk counts as memory of the writer, so its size must be the only limit. */
const tmpfsWriter = ({ disk }: ReferenceTopology): ComposeEntry => (disk === null ? {} : { mem_limit: 0 })

function appSettings(topology: ReferenceTopology, region: Region): Settings {
  const database = { PGHOST: `postgres.${region}`, PGPORT: `${ports.postgres}`, PGUSER: 'app', PGDATABASE: 'firedrill' }
  const environment = { PORT: `${ports.app}`, ...database }
  if (topology.app !== null) return { image: topology.app, environment }
  const offsets = dataSetsInRegion(dataSetsOf(topology), region).map((dataSet) => portsOf(dataSet).app - ports.app)
  const objects = topology.attachments ? { OBJECTS: `objects.${region}` } : {}
  return {
    command: [...busyNode, 'services/shop/main.ts'],
    environment: { ...clock, ...environment, ...objects, DATABASES: offsets.join(',') },
  }
}

function hostSettings(
  topology: ReferenceTopology,
  allocation: WorldAllocation,
  { service, site }: ReferenceService,
): Settings {
  if (service === 'app') return appSettings(topology, site as Region)
  if (service === 'client') return testbed.clientContainer(topology, allocation, site as Area)
  const script = scriptVariables(topology, site)
  return {
    gate: { command: [...busyNode, 'services/gate/main.ts'], environment: clock },
    postgres: {
      stop_grace_period: '5s',
      shm_size: '128m',
      mem_limit: `${fullMemoryMiB('postgres')}m`,
      ...tmpfsWriter(topology),
      // The agent starts and signals Postgres as another user, manages that user's files, and tunes the route.
      cap_add: ['CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'KILL', 'NET_ADMIN', 'SETGID', 'SETUID'],
      sysctls: walSysctls,
      environment: clock,
    },
    redis: { environment: lateClock },
    objects: { command: [...busyNode, 'services/objects/main.ts'], sysctls: walSysctls },
    kafka: { mem_limit: `${fullMemoryMiB('kafka')}m`, environment: lateClock },
    // Once the cluster has formed, a member without data must rejoin it rather than bootstrap a new one.
    etcd: { environment: { ...lateClock, ...script, FIREDRILL_ETCD: '${FIREDRILL_WORLD_STATE:-new}' } },
    controller: { command: ['node', 'orchestrator/controller/main.ts'], environment: clock },
    bridge: { command: ['node', 'services/bridge/main.ts'], environment: clock },
    dns: { command: ['node', 'services/dns/main.ts'], sysctls: lowPorts, environment: clock },
    resolver: { sysctls: lowPorts, environment: script },
    glb: { environment: script },
  }[service]
}

function hostNames(plan: AddressPlan, site: Site): readonly string[] {
  const names = sitesOf(plan).flatMap((other) =>
    Object.entries(hostsOf(plan, other)).map(([host, at]) => `${host}.${other}:${addressOf(plan, site, other, at)}`),
  )
  return [...names, `wan:${addressOf(plan, site, site, siteHosts.wan)}`]
}

function container(topology: ReferenceTopology, allocation: WorldAllocation, each: ReferenceService): ComposeEntry {
  const { service, site, hostNumber } = each
  const plan = { ...topology, nets: allocation.prefixes }
  const own = hostSettings(topology, allocation, each)
  const volumes = [
    ...(withSecrets.includes(service) ? [testbed.secretsMount] : []),
    ...(withDisk.includes(service) ? [`${testbed.composeKey(each)}:/var/lib/firedrill/${service}`] : []),
  ]
  return {
    ...testbed.containerDefaults,
    image: `firedrill-${imageOf(service)}:${allocation.tag}`,
    ...own,
    environment: {
      ...testbed.worldEnvironment(topology, allocation.world),
      ...(service === 'app' && topology.app !== null ? {} : testbed.nodeTuning),
      FIREDRILL_NETS: plan.nets.join(','),
      FIREDRILL_SITE: site,
      ...own.environment,
    },
    labels: testbed.serviceLabels(each),
    cpu_shares: each.cpuShares,
    extra_hosts: hostNames(plan, site),
    // Docker 28 would generate a new address at every start, and stale ARP entries must not add to an RTO.
    mac_address: `02:fd:00:00:00:${lastOctet(plan, site, hostNumber).toString(16).padStart(2, '0')}`,
    networks: { [`site-${site}`]: { ipv4_address: addressOf(plan, site, site, hostNumber) } },
    ...(volumes.length > 0 && { volumes }),
  }
}

function volume({ disk }: ReferenceTopology, { service, site, role }: ReferenceService): ComposeEntry {
  const labels = { [siteLabel]: site, [roleLabel]: role }
  if (service !== 'postgres' || disk === null) return { labels }
  return { labels, driver_opts: { type: 'tmpfs', device: 'tmpfs', o: `size=${disk},mode=0755` } }
}

export function referenceEntries(topology: ReferenceTopology, allocation: WorldAllocation): ComposeFile {
  const plan = { ...topology, nets: allocation.prefixes }
  const services = referenceServices(topology)
  const stores = services.filter(({ service }) => withDisk.includes(service))
  const bySite = <Value>(prefix: string, valueOf: (site: Site, index: number) => Value): Record<string, Value> =>
    Object.fromEntries(sitesOf(plan).map((site, index) => [`${prefix}-${site}`, valueOf(site, index)]))
  const nets = { FIREDRILL_NETS: plan.nets.join(',') }
  return {
    fragments: { nets, clock, 'wal-sysctls': walSysctls, ...bySite('hosts', (site) => hostNames(plan, site)) },
    services: {
      ...Object.fromEntries(services.map((each) => [testbed.composeKey(each), container(topology, allocation, each)])),
      wan: {
        ...tmpfsWriter(topology),
        environment: nets,
        volumes: topology.disk === null ? [] : plan.regions.map((region) => `postgres-${region}:${diskFolder(region)}`),
        networks: bySite('site', (site) => ({ ipv4_address: addressOf(plan, site, site, siteHosts.wan) })),
      },
    },
    networks: bySite('site', (site, index) => ({
      internal: true,
      // The host has no address here, so its other users cannot reach the stores (docs/decisions/003).
      driver_opts: { 'com.docker.network.bridge.inhibit_ipv4': 'true' },
      labels: { [siteLabel]: site, [roleLabel]: siteRole(topology, site) },
      ipam: {
        config: [{ subnet: `${plan.nets[index]}.0/24`, gateway: addressOf(plan, site, site, siteHosts.bridge) }],
      },
    })),
    volumes: Object.fromEntries(stores.map((each) => [testbed.composeKey(each), volume(topology, each)])),
  }
}
