// Splits a world's compose file into one per host. Pure. See contributing/decisions.md#several-hosts.
import { hostOfSite, type SwarmPlacement, type TransitNetwork } from '#schema/topology/hosts.ts'
import { uplinkOctet } from '#schema/world/site-networks.ts'
import type { Site } from '#schema/topology/sites.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { uplinkOf } from '#schema/topology/service.ts'
import { type ComposeEntry, composeKey } from '#schema/world/compose-file.ts'
import { siteLabel } from '#schema/world/labels.ts'
import { hostOfTarget, listServices } from '../registry.ts'
import { prefixesLabel, serviceLabels } from '../docker/testbed.ts'
import { swarmLabel } from '../docker/world-containers.ts'
import { redactVariable } from '#util/stored-secrets.ts'
import type { Overlay } from './overlay.ts'

type Table<Value> = Readonly<Record<string, Value>>
type Labelled = ComposeEntry & { readonly labels: Table<string> }

export type ServiceEntry = Labelled &
  Readonly<{
    image: string
    environment?: Table<string>
    networks?: Table<{ ipv4_address?: string }>
    volumes_from?: readonly string[]
    volumes?: readonly (string | { source?: string })[]
    depends_on?: Table<{ condition: string; required?: boolean }>
  }>
type NetworkEntry = Labelled &
  Readonly<{
    internal?: boolean
    driver_opts?: Table<string>
    ipam: { config: readonly [{ subnet: string; gateway?: string; ip_range?: string }] }
  }>

/** The parts of a `worldComposeFile` that depend on the placement. */
export interface WorldFile<Network = NetworkEntry> {
  readonly services: Table<ServiceEntry>
  readonly networks: Table<Network>
  readonly volumes: Table<Labelled>
}

export interface SplitFile {
  /** The file of each host; the key undefined is the hub. */
  readonly files: ReadonlyMap<string | undefined, WorldFile<ComposeEntry>>
  /** The overlay networks. Compose on a worker node cannot create them, so the files declare them as external. */
  readonly overlays: readonly Overlay[]
}

function pick<Value>(table: Table<Value>, keep: (key: string, value: Value) => boolean): Table<Value> {
  return Object.fromEntries(Object.entries(table).filter(([key, value]) => keep(key, value)))
}

export function mapValues<From, To>(table: Table<From>, map: (value: From, key: string) => To): Table<To> {
  return Object.fromEntries(Object.entries(table).map(([key, value]) => [key, map(value, key)]))
}

const sourceOf = (mount: string | { source?: string }): string =>
  (typeof mount === 'string' ? mount.split(':')[0] : mount.source) ?? ''

/**
 * Splits the file. A network that sites share becomes an overlay. A site's own network remains a bridge on its host,
 * because the WAN's proxy ARP does not work across an overlay. On a remote host, a container called the uplink takes
 * the WAN's place on that bridge.
 */
export function splitByHost(file: WorldFile, topology: Topology, swarm: SwarmPlacement, project: string): SplitFile {
  const wan = file.services['wan']!
  const hostOf = ({ labels }: Labelled) => hostOfSite(topology, (labels[siteLabel] ?? null) as Site | null)
  const placed = new Map(
    listServices(topology).map((service) => [composeKey(service), hostOfTarget(topology, service)]),
  )
  const servicesOn = (host?: string) => pick(file.services, (key) => key !== 'wan' && placed.get(key) === host)

  // The transit network takes the upper half of the out-of-band /24. Swarm allocates its own addresses from `ip_range`.
  const prefix = wan.labels[prefixesLabel]!.split(',').at(-1)
  const half = (config: NetworkEntry['ipam']['config'][0]) => ({
    ...file.networks['oob']!,
    ipam: { config: [config] as const },
  })
  const networks: Table<NetworkEntry> = {
    transit: { ...half({ subnet: `${prefix}.128/25`, ip_range: `${prefix}.192/26` }), internal: true },
    ...file.networks,
    oob: half({ subnet: `${prefix}.0/25` }),
  }
  const transit: TransitNetwork = {
    wan: `${prefix}.130`,
    uplinks: swarm.hosts.map(({ name }, index) => ({
      host: name,
      address: `${prefix}.${131 + index}`,
      containers: Object.values(servicesOn(name))
        .flatMap((service) => Object.values(service.networks ?? {}))
        .flatMap(({ ipv4_address }) => ipv4_address ?? []),
    })),
  }
  const shared = pick(networks, (key, { labels }) => key !== 'oob' && !(siteLabel in labels))
  const recorded = { [swarmLabel]: JSON.stringify(swarm) }

  /** The WAN on the hub, and the uplink on a remote host. */
  const routerOn = (host?: string): Table<ServiceEntry> => {
    const uplink = transit.uplinks.find((candidate) => candidate.host === host)
    const local = pick(wan.networks ?? {}, (key) => hostOf(networks[key]!) === host)
    const toTransit = { transit: { ipv4_address: uplink?.address ?? transit.wan } }
    const environment = { ...wan.environment, FIREDRILL_TRANSIT: JSON.stringify(transit) }
    const volumes = (wan.volumes ?? []).filter((mount) => host === undefined || sourceOf(mount) !== 'wan')
    if (host === undefined) return { wan: { ...wan, environment, volumes, networks: { ...local, ...toTransit } } }
    const toSites = mapValues(local, (attachment) => ({
      ipv4_address: attachment.ipv4_address!.replace(/\d+$/, `${uplinkOctet}`),
    }))
    return {
      [composeKey(uplinkOf(host))]: {
        ...wan,
        command: ['node', 'src/containers/wan/uplink.ts', host],
        devices: [],
        ports: [],
        environment: pick(environment, (name) => name !== redactVariable),
        labels: { ...wan.labels, ...serviceLabels(uplinkOf(host)) },
        volumes,
        networks: { ...toSites, ...toTransit },
      },
    }
  }
  const fileOf = (host?: string): WorldFile<ComposeEntry> => {
    const services = { ...servicesOn(host), ...routerOn(host) }
    const entries = Object.values(services)
    const used = pick(networks, (key) => entries.some((entry) => entry.networks?.[key] !== undefined))
    return {
      ...file,
      services: mapValues(services, (service) => ({
        ...service,
        labels: { ...service.labels, ...(!host && recorded) },
      })),
      networks: mapValues(used, (network, key) =>
        key in shared
          ? { external: true, driver: 'overlay', name: `${project}_${key}` }
          : { ...network, driver_opts: { ...network.driver_opts, 'com.docker.network.driver.mtu': String(swarm.mtu) } },
      ),
      volumes: pick(file.volumes, (key) => entries.some((entry) => entry.volumes?.map(sourceOf).includes(key))),
    }
  }
  return {
    files: new Map([undefined, ...swarm.hosts.map(({ name }) => name)].map((host) => [host, fileOf(host)])),
    overlays: Object.entries(shared).map(([key, { labels, internal = false, ipam }]) => {
      const [{ subnet: Subnet, gateway: Gateway = '', ip_range: IPRange = '' }] = ipam.config
      return {
        name: `${project}_${key}`,
        labels: { ...labels, ...recorded, 'com.docker.compose.network': key },
        addresses: { Subnet, Gateway, IPRange },
        internal,
        encrypted: topology.encrypted === true,
        underlayMtu: swarm.underlayMtu,
      }
    }),
  }
}
