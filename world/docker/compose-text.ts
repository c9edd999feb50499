// Generates a world's compose file from its topology. The checked-in docker-compose.yml is the output for the default
// topology. Addresses and other settings that do not affect the file's structure are compose variables.
import { storeNames } from '#protocol/stores.ts'
import { dataSetsOf, dataSetsInRegion, portsOf } from '#protocol/data-set.ts'
import {
  addressOf,
  type AddressPlan,
  areasOf,
  electorateOf,
  hasObjectStores,
  hostsOf,
  isArea,
  type Layout,
  lastOctet,
  sitesOf,
} from '#protocol/layout.ts'
import {
  areaHosts,
  ports,
  regionHosts,
  type Area,
  type Region,
  type Site,
  siteHosts,
  witnessHosts,
} from '#protocol/sites.ts'
import type { Topology } from '#protocol/topology.ts'
import { configuredRole } from '../failover-roles.ts'
import { settingVariables } from '../topology-environment.ts'
import type { ServiceName } from '../running-world.ts'
import { cpuShares } from './cpu-shares.ts'
import { fullMemoryMiB, defaultMemoryMiB } from './full-memory.ts'

/** With the 1 MiB young generation of the other services, a busy gate spends 10% of its time collecting garbage. */
const largerYoungGeneration = '--max-semi-space-size=4'

/** Formats a compose variable with a default value. */
const v = (name: string, otherwise: string): string => `\${FIREDRILL_${name}:-${otherwise}}`

/** First three octets of a site's network, or of the gateway's (`oob`). */
function net(layout: Layout, site: Site | 'oob'): string {
  const sites = sitesOf(layout)
  return v(`NET_${site.toUpperCase()}`, `198.18.${site === 'oob' ? sites.length : sites.indexOf(site)}`)
}

function planOf(layout: Layout): AddressPlan {
  return { ...layout, nets: sitesOf(layout).map((site) => net(layout, site)) }
}

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`

function head(topology: Topology): string {
  const settings = Object.entries(settingVariables(topology)).map(
    ([name, value]) => `  ${name}: \${${name}:-${value}}\n`,
  )
  return `# A world: ${counted(topology.regions.length, 'region')}, ${topology.witness === null ? '' : 'a witness, '}${counted(areasOf(topology).length, 'client area')}, one WAN. \`./firedrill up\` runs such a file; after \`./firedrill build\` a
# plain \`docker compose up\` does as well. Site networks are internal: packets leave a site through the WAN only. Host h of site j has the
# last octet 16j+h in every site's own /24 (protocol/layout.ts), and \`extra_hosts\` gives the names.
# Written by \`./firedrill compose\`: change world/docker/compose-text.ts, not this file.

# Every container has these settings, so the world's topology can be recovered from any one of them.
x-settings: &settings
  FIREDRILL_WORLD: ${v('WORLD', 'default')}
${settings.join('')}  FIREDRILL_NETS: ${planOf(topology).nets.join(',')}
  FIREDRILL_LOG_LEVEL: ${v('LOG_LEVEL', 'info')}
  # Compose passes the proxies in ~/.docker/config.json to containers, but all of a world's traffic is internal.
  NO_PROXY: '*'
  no_proxy: '*'

# Not applied to a user-supplied app.
x-environment: &environment
  <<: *settings
  # Many small processes: young generations of 1 MiB, one allocator arena, few helper threads.
  NODE_OPTIONS: --max-semi-space-size=1 --max-old-space-size=128 --v8-pool-size=1
  UV_THREADPOOL_SIZE: '2'
  MALLOC_ARENA_MAX: '1'

# The clock-skew fault shifts a region's wall clock through libfaketime and this file. The monotonic clock, on which
# all decisions are based, is not affected.
x-clock: &clock
  LD_PRELOAD: /usr/$$LIB/faketime/libfaketime.so.1
  FAKETIME_TIMESTAMP_FILE: /var/lib/firedrill-clock
  FAKETIME_CACHE_DURATION: '1'
  FAKETIME_DONT_FAKE_MONOTONIC: '1'
  FAKETIME_DISABLE_SHM: '1'
  NO_FAKE_STAT: '1'

# The same for Redis, Kafka and etcd, which can't have libfaketime preloaded (docs/decisions/013).
x-late-clock: &late-clock
  <<: *clock
  LD_PRELOAD: /usr/local/lib/clock/late-faketime.so
`
}

const common = `# Defaults for every container: an init process, no automatic restart, bounded logs, no capabilities except those added
# below, no privilege escalation, and resource limits that only a runaway process reaches.
x-container: &container
  init: true
  restart: 'no'
  stop_grace_period: 2s
  cap_drop: [ALL]
  security_opt: ['no-new-privileges']
  cgroup_parent: '${v('CGROUP_PARENT', '')}'
  pids_limit: 512
  mem_limit: ${defaultMemoryMiB}m
  logging:
    driver: json-file
    options: { max-size: 50m, max-file: '2' }

# The agent runs as root. It starts and signals Postgres, which runs as another user, and manages that user's files.
# NET_ADMIN is needed to tune the route (see below).
x-postgres-capabilities: &postgres-capabilities [CHOWN, DAC_OVERRIDE, FOWNER, KILL, NET_ADMIN, SETGID, SETUID]

# Tuning for WAL streaming over 80 ms links: large initial buffers and no slow start after idle. The agent also raises
# the route's initial congestion window.
x-wal-sysctls: &wal-sysctls
  net.ipv4.tcp_slow_start_after_idle: '0'
  net.ipv4.tcp_no_metrics_save: '1'
  net.ipv4.tcp_rmem: 4096 4194304 8388608
  net.ipv4.tcp_wmem: 4096 1048576 8388608

# Allows binding port 53 without root. This is the default in Docker, but not in every engine.
x-low-ports: &low-ports { net.ipv4.ip_unprivileged_port_start: '0' }

# Node services share one image. They have read-only access to the secrets that the WAN generates on its first start.
x-node: &node
  <<: *container
  image: firedrill-node:${v('TAG', 'latest')}
  volumes: [secrets:/run/firedrill:ro]

# Labels: failover_role is the designed role of every container, network and volume (docs/reference/failover-roles.md); \`./firedrill lint\`
# checks it.
x-labels: &labels
  firedrill.world: ${v('WORLD', 'default')}
  # Random ID that distinguishes this world from earlier ones with the same name.
  firedrill.made: ${v('MADE', 'by-compose')}
`

function siteEnvironment(site: Site): string {
  return `x-environment-${site}: &environment-${site}
  <<: *environment
  FIREDRILL_SITE: '${site}'
`
}

function siteLabels(topology: Topology, site: Site): string {
  const regionRole = (): string => v(`ROLE_${site.toUpperCase()}`, configuredRole(site, topology.home))
  const role = isArea(topology, site) ? 'steering' : site === topology.witness ? 'quorum-member' : regionRole()
  return `x-labels-${site}: &labels-${site}
  <<: *labels
  firedrill.site: '${site}'
  failover_role: ${role}
`
}

function siteHostNames(layout: Layout, site: Site): string {
  const plan = planOf(layout)
  const names = sitesOf(layout).flatMap((other) =>
    Object.entries(hostsOf(layout, other)).map(
      ([host, number]) => `  - ${host}.${other}:${addressOf(plan, site, other, number)}\n`,
    ),
  )
  return `x-hosts-${site}: &hosts-${site}
${names.join('')}  - wan:${addressOf(plan, site, site, siteHosts.wan)}
`
}

/**
 * The CPU priority, host names and addresses of a container in a site. The MAC address is fixed because Docker 28 would generate a new
 * one at every start, and stale ARP entries must not add to an RTO.
 */
function hostSettings(layout: Layout, site: Site, service: ServiceName, host: number): string {
  return `cpu_shares: ${cpuShares[service]}
    extra_hosts: *hosts-${site}
    mac_address: '02:fd:00:00:00:${lastOctet(layout, site, host).toString(16).padStart(2, '0')}'
    networks: { site-${site}: { ipv4_address: '${addressOf(planOf(layout), site, site, host)}' } }`
}

/** The services that elect the primary: etcd and the controller. */
function electorServices(layout: Layout, region: Region): string {
  const at = (host: keyof typeof witnessHosts): string => hostSettings(layout, region, host, witnessHosts[host])
  return `  etcd-${region}:
    <<: *container
    image: firedrill-etcd:${v('TAG', 'latest')}
    environment: { <<: [*environment-${region}, *late-clock], FIREDRILL_ETCD: '${v('ETCD', 'new')}' }
    labels: { <<: *labels-${region}, firedrill.service: etcd, failover_role: quorum-member }
    ${at('etcd')}
    volumes: [etcd-${region}:/var/lib/firedrill/etcd]

  controller-${region}:
    <<: *node
    command: [node, orchestrator/controller/main.ts]
    environment: { <<: [*environment-${region}, *clock] }
    labels: { <<: *labels-${region}, firedrill.service: controller, failover_role: arbiter }
    ${at('controller')}

`
}

/** The region's app: the order service or a user-supplied image. Neither gets the world's secrets. */
function appOf(topology: Topology, region: Region): string {
  const { app } = topology
  const further = dataSetsInRegion(dataSetsOf(topology), region).map((dataSet) => portsOf(dataSet).app - ports.app)
  const settings =
    app === null
      ? `image: firedrill-node:${v('TAG', 'latest')}
    command: [node, ${largerYoungGeneration}, services/shop/main.ts]
    environment:
      <<: [*environment-${region}, *clock]
      DATABASES: '${further.join(',')}'${topology.attachments ? `\n      OBJECTS: objects.${region}` : ''}`
      : `image: '${app}'
    environment:
      <<: *settings`
  return `${settings}
      PORT: '${ports.app}'
      PGHOST: postgres.${region}
      PGPORT: '${ports.postgres}'
      PGUSER: app
      PGDATABASE: firedrill`
}

function regionServices(layout: Topology, region: Region): string {
  const at = (host: keyof typeof regionHosts): string => hostSettings(layout, region, host, regionHosts[host])
  const redis = `  redis-${region}:
    <<: *container
    image: firedrill-redis:${v('TAG', 'latest')}
    environment: { <<: [*environment-${region}, *late-clock] }
    labels: { <<: *labels-${region}, firedrill.service: redis }
    ${at('redis')}
    volumes: [redis-${region}:/var/lib/firedrill/redis]

`
  const objects = `  objects-${region}:
    <<: *container
    image: firedrill-objects:${v('TAG', 'latest')}
    command: [node, ${largerYoungGeneration}, services/objects/main.ts]
    sysctls: *wal-sysctls
    environment: { <<: *environment-${region} }
    labels: { <<: *labels-${region}, firedrill.service: objects }
    ${at('objects')}
    volumes: [secrets:/run/firedrill:ro, objects-${region}:/var/lib/firedrill/objects]

`
  return `  # ---- region ${region}
  app-${region}:
    <<: *container
    ${appOf(layout, region)}
    labels: { <<: *labels-${region}, firedrill.service: app }
    ${at('app')}

  gate-${region}:
    <<: *node
    command: [node, ${largerYoungGeneration}, services/gate/main.ts]
    environment: { <<: [*environment-${region}, *clock] }
    labels: { <<: *labels-${region}, firedrill.service: gate }
    ${at('gate')}

  postgres-${region}:
    <<: *container
    image: firedrill-postgres:${v('TAG', 'latest')}
    stop_grace_period: 5s
    shm_size: 128m
    mem_limit: ${memoryLimitWithDisk(layout, fullMemoryMiB('postgres'))}
    cap_add: *postgres-capabilities
    sysctls: *wal-sysctls
    environment: { <<: [*environment-${region}, *clock] }
    labels: { <<: *labels-${region}, firedrill.service: postgres }
    ${at('postgres')}
    volumes: [secrets:/run/firedrill:ro, postgres-${region}:/var/lib/firedrill/postgres]

${'redis' in hostsOf(layout, region) ? redis : ''}${hasObjectStores(layout) ? objects : ''}  kafka-${region}:
    <<: *container
    image: firedrill-kafka:${v('TAG', 'latest')}
    mem_limit: ${fullMemoryMiB('kafka')}m
    environment: { <<: [*environment-${region}, *late-clock] }
    labels: { <<: *labels-${region}, firedrill.service: kafka }
    ${at('kafka')}
    volumes: [kafka-${region}:/var/lib/firedrill/kafka]

${electorServices(layout, region)}  bridge-${region}:
    <<: *node
    command: [node, services/bridge/main.ts]
    environment: { <<: [*environment-${region}, *clock] }
    labels: { <<: *labels-${region}, firedrill.service: bridge }
    ${at('bridge')}

  dns-${region}:
    <<: *node
    command: [node, services/dns/main.ts]
    sysctls: *low-ports
    environment: { <<: [*environment-${region}, *clock] }
    labels: { <<: *labels-${region}, firedrill.service: dns, failover_role: steering }
    ${at('dns')}
`
}

function witnessServices(layout: Layout): string {
  const { witness } = layout
  return witness === null ? '' : `  # ---- witness ${witness}\n${electorServices(layout, witness)}`
}

function areaServices(layout: Layout, area: Area): string {
  const at = (host: keyof typeof areaHosts): string => hostSettings(layout, area, host, areaHosts[host])
  return `  # ---- client area ${area}
  client-${area}:
    <<: *node
    command: [node, services/client/main.ts]
    mem_limit: 1g
    environment: { <<: *environment-${area} }
    labels: { <<: *labels-${area}, firedrill.service: client, failover_role: client }
    ${at('client')}

  resolver-${area}:
    <<: *container
    image: firedrill-resolver:${v('TAG', 'latest')}
    sysctls: *low-ports
    environment: { <<: *environment-${area} }
    labels: { <<: *labels-${area}, firedrill.service: resolver }
    ${at('resolver')}

  glb-${area}:
    <<: *container
    image: firedrill-glb:${v('TAG', 'latest')}
    environment: { <<: *environment-${area} }
    labels: { <<: *labels-${area}, firedrill.service: glb }
    ${at('glb')}
`
}

/** With the `disk` setting, Postgres volumes are tmpfs mounts. These count as memory of the writer, and their size is the limit. */
function memoryLimitWithDisk({ disk }: Topology, limitMiB: number): string {
  return disk === null ? `${limitMiB}m` : '0'
}

/**
 * Where the WAN mounts a region's size-limited Postgres volume. A tmpfs disappears with its last mount, so this keeps the data while
 * Postgres is down, and lets `disk-full` free it.
 */
export function diskFolder(region: string): string {
  return `/var/lib/firedrill/disks/${region}`
}

function wan(layout: Topology): string {
  const disks = layout.disk === null ? [] : layout.regions.map((region) => `, postgres-${region}:${diskFolder(region)}`)
  const plan = planOf(layout)
  const networks = sitesOf(layout).map(
    (site) => `      site-${site}: { ipv4_address: '${addressOf(plan, site, site, siteHosts.wan)}' }\n`,
  )
  return `  # ---- the WAN: router, fence device, clock, ledger of faults, and (on the published port) the gateway
  wan:
    <<: *node
    command: [node, services/wan/main.ts]
    cpu_shares: ${cpuShares.wan}
    mem_limit: ${memoryLimitWithDisk(layout, defaultMemoryMiB)}
    # Root for its tunnel, routes and addresses; DAC_OVERRIDE to fill the small disk of a Postgres (fault disk-full); NET_RAW for gratuitous ARP.
    user: root
    cap_add: [DAC_OVERRIDE, NET_ADMIN, NET_RAW]
    devices: ['/dev/net/tun:/dev/net/tun']
    sysctls: { net.ipv4.ip_forward: '1', net.ipv4.conf.all.proxy_arp: '1' }
    environment: { <<: *environment }
    labels: { <<: *labels, firedrill.service: wan, failover_role: wan }
    ports: ['${v('PUBLISH', '127.0.0.1')}:${v('PORT', '')}:7000']
    volumes: [secrets:/run/firedrill, wan:/var/lib/firedrill/wan${disks.join('')}]
    networks:
      oob: { priority: 1000 }
${networks.join('')}`
}

function siteNetwork(layout: Layout, site: Site): string {
  const gateway = addressOf(planOf(layout), site, site, siteHosts.bridge)
  return `  site-${site}:
    internal: true
    driver_opts: *unreached
    labels: { <<: *labels-${site}${isArea(layout, site) ? ', failover_role: client' : ''} }
    ipam: { config: [{ subnet: '${net(layout, site)}.0/24', gateway: '${gateway}' }] }
`
}

function regionVolumes(layout: Topology, region: Region): string {
  const tmpfs =
    layout.disk === null ? '' : `, driver_opts: { type: tmpfs, device: tmpfs, o: 'size=${layout.disk},mode=0755' }`
  return storeNames
    .filter((store) => store in hostsOf(layout, region))
    .map((store) => `  ${store}-${region}: { labels: { <<: *labels-${region} }${store === 'postgres' ? tmpfs : ''} }\n`)
    .join('')
}

function etcdVolume(region: Region): string {
  return `  etcd-${region}: { labels: { <<: *labels-${region}, failover_role: quorum-member } }\n`
}

/** Generates the compose file. `worldVariables` supplies the values of its variables. */
export function composeText(topology: Topology): string {
  const sites = sitesOf(topology)
  return `${head(topology)}
${sites.map((site) => `${siteEnvironment(site)}\n`).join('')}${common}
${sites.map((site) => `${siteLabels(topology, site)}\n`).join('')}# Names as seen from each site: the own /24, the WAN included.
${sites.map((site) => `${siteHostNames(topology, site)}\n`).join('')}services:
${topology.regions.map((region) => `${regionServices(topology, region)}\n`).join('')}${witnessServices(topology)}${areasOf(
    topology,
  )
    .map((area) => `${areaServices(topology, area)}\n`)
    .join('')}${wan(topology)}
# The host has no address on site networks, so its other users cannot reach Redis, etcd or Kafka (docs/decisions/003-no-address-in-a-site.md).
x-unreached: &unreached { com.docker.network.bridge.inhibit_ipv4: 'true' }

networks:
  # Out-of-band network. Only the WAN is attached.
  oob:
    labels: { <<: *labels, failover_role: wan }
    ipam: { config: [{ subnet: '${net(topology, 'oob')}.0/24' }] }
${sites.map((site) => siteNetwork(topology, site)).join('')}
volumes:
  secrets: { labels: { <<: *labels, failover_role: wan } }
  wan: { labels: { <<: *labels, failover_role: wan } }
${topology.regions.map((region) => regionVolumes(topology, region)).join('')}${electorateOf(topology).map(etcdVolume).join('')}`
}
