// Derives a world's compose file from the user's project. Each service in a region joins the network namespace of a
// pod, which takes over its network settings and routes traffic for other sites through the WAN (contributing/decisions.md#pods).
import { podCapabilities } from '#world/docker/kernel.ts'
import { dirname } from 'node:path'
import { pluginFolders } from '#databases/registry.ts'
import { clockFolder, clockLibrary } from '#schema/faults/clock-skew.ts'
import { driverCommandPort } from '#schema/load/driver.ts'
import { areasOf, nearestRegion, valueForSite } from '#schema/topology/layout.ts'
import type { SharedNetwork } from '#schema/world/shared-network.ts'
import type { Area } from '#schema/topology/sites.ts'
import {
  type ComposeEntry,
  composeKey,
  secretsMount,
  type StackComposeFile,
  type WorldAllocation,
} from '#schema/world/compose-file.ts'
import { hostOfService, type Service, targetName } from '#schema/topology/service.ts'
import { escapeDollars } from '#util/json-strings.ts'
import { lowPorts } from '#schema/steering/modes.ts'
import { hasRemoteHosts } from '#schema/topology/hosts.ts'
import { attachmentsOf, type Network, planNetworks } from './addresses.ts'
import { podVariables, relaySettings, type StoreInterface } from './store-containers.ts'
import { type Copies, copiesFolder, mountOfCopy, twinCopiesFolder } from './bind-mounts.ts'
import { type ComposeProject, type ComposeService, composeService, type Mount } from '../load/compose-model.ts'
import type { Definition } from '../load/definition.ts'
import { type Host, listExtraHosts, pinAmbiguousNames, searchDomainsOf } from './host-names.ts'
import { internetAccessOf, labelsOfCopy } from '../load/permissions.ts'
import type { Image, Images } from './images.ts'
import { isLateJob } from '../start/dependents.ts'
import { findHeldServices } from '../start/start-order.ts'
import { originsOf } from '../load/steering.ts'
import {
  canMove,
  composeServices,
  hasHttpWorkload,
  type Instance,
  membersOf,
  podOf,
  relaysOf,
  serviceOf,
} from '../topology.ts'
import { localWorkload } from '../load/workload.ts'

export interface WorldFileInput {
  readonly definition: Definition
  readonly project: ComposeProject
  readonly images: Images
  readonly copies: readonly Copies[]
  /** The paths of the copies that become real disks. */
  readonly diskFolders?: readonly string[]
  readonly secrets: readonly string[]
  /** Whether the pods must forward DNS queries themselves, because an engine may not. */
  readonly podsForwardDns?: boolean
}

/** The keys that Docker accepts only on the container that owns the network namespace. */
const networkKeys = ['hostname', 'domainname', 'dns', 'dns_opt', 'dns_search', 'extra_hosts', 'mac_address']
/** The keys that are replaced, would let traffic bypass the WAN, or would collide with the user's own containers. */
const droppedKeys = `build container_name develop expose external_links label_file links network_mode networks ports
  profiles pull_policy pull_refresh_after scale volume_driver`.split(/\s+/)
/**
 * The folder of the pod image's statically linked BusyBox, which connects a driver command to the load client in any
 * image.
 */
const toolsFolder = '/opt/firedrill'

/**
 * The limits of a driver command, which suffice for a JVM. The stack's own services get no default, because many size
 * their heap from the limit.
 */
const driverLimits = { mem_limit: '1024m', pids_limit: 4096 }

function filterKeys(entry: object, keep: (key: string) => boolean): ComposeEntry {
  return Object.fromEntries(Object.entries(entry).filter(([key]) => keep(key)))
}

/** The prefix keeps the user's networks and volumes apart from the testbed's. */
const stackKey = (name: string): string => `stack-${name}`

class WorldFile {
  readonly #input: WorldFileInput
  readonly #networks: readonly Network[]
  readonly #services: readonly Service[]
  readonly #hosts: readonly Host[]
  readonly #storeInterfaces: readonly (StoreInterface & { readonly network: Network })[]
  readonly #volumes: Record<string, ComposeEntry> = {}
  readonly #alternates: NonNullable<SharedNetwork['alternates']> = {}
  readonly #seeds: Record<string, string> = {}
  readonly #copiesVolume: string

  constructor(input: WorldFileInput, allocation: WorldAllocation) {
    const { topology } = input.definition
    this.#input = input
    this.#networks = planNetworks(input.project, allocation.prefixes)
    this.#services = composeServices(topology)
    this.#copiesVolume = `firedrill-${allocation.world}_copies`
    const everywhere = composeService.parse({ networks: this.#networks.map(({ name }) => name) })
    this.#hosts = [
      ...topology.instances.map((instance) =>
        this.#host(serviceOf(instance), this.#settingsOf(instance), this.#namesOf(instance)),
      ),
      ...this.#services
        .filter(({ role, service, pod }) => ['client', 'steering'].includes(role) && pod === podOf(service))
        .map((service) => this.#host(service, { ...everywhere, ...lowPorts }, [targetName(service)])),
    ].filter(({ interfaces }) => interfaces.length > 0)
    this.#storeInterfaces = (topology.dependencies ?? []).flatMap((store) => {
      const { interfaces = [] } = this.#hostOf({ hostname: store.networkOwner }) ?? {}
      return interfaces.map(({ network, address }) => ({ store, network, address, spare: network.allocate() }))
    })
    this.#allocateAlternates()
  }

  /** The alternate addresses are allocated last, so that a small subnet prevents only the option `new-address`. */
  #allocateAlternates(): void {
    const { topology } = this.#input.definition
    const movable = topology.instances.filter((instance) => canMove(topology, instance))
    for (const host of new Set(movable.map((instance) => this.#hostOf(serviceOf(instance)))))
      for (const { network, address } of host?.interfaces ?? []) {
        const alternate = network.tryAllocate()
        if (alternate !== undefined) Object.assign(this.#alternates, { [address]: alternate, [alternate]: address })
      }
  }

  /** Every interface that a host can have. */
  #withAlternates(interfaces: Host['interfaces']): Host['interfaces'] {
    const alternates = interfaces.flatMap((hostInterface) => {
      const address = this.#alternates[hostInterface.address]
      return address === undefined ? [] : { ...hostInterface, address }
    })
    return [...interfaces, ...alternates]
  }

  build(): StackComposeFile {
    const {
      definition: { topology },
      project,
    } = this.#input
    const services = Object.fromEntries([
      ['wan', this.#wan()],
      ...this.#hosts.filter(({ owner }) => owner.site !== null).map((host) => this.#pod(host)),
      ...topology.instances.map(
        (instance) => [composeKey(instance), escapeDollars(this.#container(instance))] as const,
      ),
      ...[...relaysOf(topology)].map(
        ([store, relay]) =>
          [
            composeKey(relay),
            { ...relaySettings(store), ...this.#joinNetwork(relay), volumes: this.#pluginMounts(relay) },
          ] as const,
      ),
      ...areasOf(topology).flatMap((area) => this.#clients(area)),
      ...this.#services
        .filter(({ kind, role }) => kind === 'stack' && role === 'steering')
        .map((service) => [composeKey(service), { mem_limit: '1g', ...this.#joinNetwork(service) }] as const),
    ])
    // Without an address on the bridge, the host's other users cannot reach the stack (contributing/decisions.md#no-host-address).
    const isolation = { internal: true, driver_opts: { 'com.docker.network.bridge.inhibit_ipv4': 'true' } }
    const networks = this.#networks.map(({ name, subnet, gateway, freeRange }) => {
      const config = { subnet, gateway, ...(hasRemoteHosts(topology) && { ip_range: freeRange() }) }
      return [stackKey(name), { ...isolation, labels: { failover_role: 'service' }, ipam: { config: [config] } }]
    })
    return {
      services,
      origins: originsOf(topology),
      networks: Object.fromEntries(networks),
      volumes: this.#volumes,
      seeds: { volume: 'copies', paths: this.#seeds },
      ...escapeDollars({ secrets: project.secrets, configs: project.configs }),
      variables: this.#input.definition.outline.grantedVariables,
    }
  }

  #settingsOf({ source }: Instance): ComposeService {
    return this.#input.project.services[source] as ComposeService
  }

  /** Every name under which the container is known in the user's own project. */
  #namesOf(instance: Instance): readonly (string | undefined)[] {
    const { source, replica } = instance
    const { name, services } = this.#input.project
    const links = Object.values(services).flatMap((service) => service.links.map((link) => link.split(':')))
    const { container_name: container, hostname } = this.#settingsOf(instance)
    const linked = links.map(([target, alias]) => (target === source ? alias : undefined))
    return [
      source,
      container,
      hostname,
      ...['-', '_'].map((separator) => [name, source, replica].join(separator)),
      ...linked,
    ]
  }

  #host(owner: Service, settings: ComposeService, names: readonly (string | undefined)[]): Host {
    const interfaces = this.#networks.flatMap((network) => {
      const attachment = attachmentsOf(settings)[network.name]
      if (attachment === undefined) return []
      const aliases = [...new Set([owner.hostname, ...names, ...attachment.aliases])].filter(
        (alias) => alias !== undefined,
      )
      return [{ network, address: attachment.ipv4_address ?? network.allocate(), aliases }]
    })
    return { owner, settings, interfaces }
  }

  #hostOf({ hostname }: Pick<Service, 'hostname'>): Host | undefined {
    return this.#hosts.find(({ owner }) => owner.hostname === hostname)
  }

  #internetAccessOf({ service }: Service): ReturnType<typeof internetAccessOf> {
    const { instances, allow } = this.#input.definition.topology
    return internetAccessOf(allow, instances.find((instance) => instance.service === service)?.source ?? '')
  }

  /**
   * Returns a container's DNS servers. The WAN is always one of them, because Docker before 26 would otherwise forward
   * queries through the host (CVE-2024-29018). Without internet access, the user's servers are kept only if they are in
   * the stack. Docker uses at most three.
   */
  #nameServers({ owner, settings, interfaces }: Host): readonly string[] {
    const internal = ['127.0.0.1', ...this.#hosts.flatMap((host) => host.interfaces.map(({ address }) => address))]
    const kept = [settings['dns'] ?? []]
      .flat()
      .map(String)
      .filter((address) => internal.includes(address) || this.#internetAccessOf(owner) === 'startup')
    return [...kept.slice(0, 2), interfaces[0]!.network.wan]
  }

  #networkSettings(host: Host): ComposeEntry {
    const { settings, interfaces } = host
    const networks = interfaces.map(({ network, address, aliases }) => [
      stackKey(network.name),
      { ipv4_address: address, aliases },
    ])
    const pinned = pinAmbiguousNames(this.#input.definition.topology, host, this.#hosts)
    return {
      ...filterKeys(settings, (key) => networkKeys.includes(key)),
      ...(this.#internetAccessOf(host.owner) === 'always' ? {} : { dns: this.#nameServers(host) }),
      ...(pinned.length > 0 && { extra_hosts: [...listExtraHosts(settings), ...pinned] }),
      networks: Object.fromEntries(networks),
    }
  }

  #wan(): ComposeEntry {
    const aliases = this.#hosts.flatMap(({ interfaces }) =>
      interfaces.flatMap((hostInterface) => hostInterface.aliases),
    )
    const table: SharedNetwork = {
      stackNames: [...new Set([...this.#input.definition.stackNames, ...aliases].map((name) => name.toLowerCase()))],
      searchDomains: this.#hosts.flatMap(({ settings }) => searchDomainsOf(settings)),
      wanAddresses: this.#networks.map(({ wan }) => wan),
      alternates: this.#alternates,
      hosts: this.#services.flatMap((service) => {
        const host = service.kind === 'pod' ? undefined : this.#hostOf(service)
        if (host === undefined) return []
        const { owner, interfaces } = host
        const spares = this.#storeInterfaces.filter(({ store }) => store.networkOwner === owner.hostname)
        return [
          {
            name: targetName(service),
            site: owner.site,
            class: owner.linkClass,
            addresses: [
              ...this.#withAlternates(interfaces).map(({ address }) => address),
              ...spares.map(({ spare }) => spare),
            ],
          },
        ]
      }),
    }
    this.#volumes['copies'] = { name: this.#copiesVolume, labels: { failover_role: 'service' } }
    return {
      environment: { FIREDRILL_SHARED_NETWORK: escapeDollars(JSON.stringify(table)) },
      networks: Object.fromEntries(this.#networks.map(({ name, wan }) => [stackKey(name), { ipv4_address: wan }])),
      volumes: [`copies:${copiesFolder}`],
    }
  }

  #pod(host: Host): readonly [string, ComposeEntry] {
    const { owner, settings, interfaces } = host
    const pod = { ...owner, service: podOf(owner.service) }
    const routes = this.#hosts
      .filter((other) => other.owner.site !== null && other.owner.site !== owner.site)
      .flatMap((other) => this.#withAlternates(other.interfaces))
      .filter(({ network }) => interfaces.some((hostInterface) => hostInterface.network === network))
      .map(({ address, network }) => `${address}=${network.wan}`)
    const providesTools = owner.kind === 'client' && this.#input.images.driver !== undefined
    const entry = {
      ...this.#networkSettings(host),
      init: false,
      stop_signal: 'SIGKILL',
      cap_add: podCapabilities,
      sysctls: filterKeys(settings.sysctls, (key) => key.startsWith('net.')),
      environment: { FIREDRILL_ROUTES: routes.join(' ') },
      volumes: providesTools
        ? [`${this.#volume(`tools-${owner.site}`, owner)}:${toolsFolder}`]
        : this.#clockMounts(owner),
    }
    const gateways = interfaces.map(({ network }) => `${network.gateway}=${network.wan}`)
    if (!['client', 'steering'].includes(owner.role)) {
      Object.assign(entry.environment, { FIREDRILL_GATEWAYS: gateways.join(' ') })
      if (this.#input.podsForwardDns === true && this.#internetAccessOf(owner) !== 'always')
        Object.assign(entry.environment, { FIREDRILL_NAME_SERVERS: this.#nameServers(host).join(' ') })
    }
    const { dependencies } = this.#input.definition.topology
    const reachable = this.#storeInterfaces.filter(({ network }) =>
      interfaces.some((hostInterface) => hostInterface.network === network),
    )
    const store = dependencies?.find(({ networkOwner }) => networkOwner === owner.hostname)
    const replicas = (store?.replicas ?? [])
      .flatMap((hostname) => this.#hostOf({ hostname })?.interfaces ?? [])
      .map(({ address }) => address)
    if (dependencies !== undefined) Object.assign(entry.environment, podVariables(reachable, store, replicas))
    const start = store === undefined ? 'start-peer' : 'start'
    if (reachable.length > 0) Object.assign(entry, { command: ['firedrill-database', start] })
    return [composeKey(pod), entry]
  }

  #hasClock({ service }: Service): boolean {
    return this.#input.definition.topology.clocks?.includes(service) === true
  }

  /** Mounts the clock library. Docker fills its volume from the image of the pod, which starts first. */
  #clockMounts(service: Service): readonly string[] {
    return this.#hasClock(service) ? [`${this.#volume(`clock-${service.service}`, service)}:${clockFolder}`] : []
  }

  #volume(key: string, { role }: Service, settings: ComposeEntry = {}): string {
    if (this.#volumes[key] === undefined || role === 'replica')
      this.#volumes[key] = { ...settings, labels: { failover_role: role } }
    return key
  }

  /** Returns a mount of the source's copy, or the mount itself if its source has no copy. */
  #mountCopy(service: Service, mount: Mount): Mount | string {
    const { copies, definition, diskFolders = [] } = this.#input
    const { root, mounts } = copies.find(({ host }) => host === hostOfService(definition.topology, service))!
    const path = mounts.find(({ source }) => source === mount.source)?.path
    if (path === undefined) return mount
    const [target, isReadOnly] = [mount.target, mount.read_only === true]
    if (diskFolders.includes(path) && service.kind !== 'client') {
      const source = this.#volume(`folder-${diskFolders.indexOf(path)}`, service)
      this.#seeds[source] = path
      return { type: 'volume', source, target, read_only: isReadOnly, volume: { nocopy: true } }
    }
    const isDuplicate = definition.topology.instances.some(
      (instance) => instance.service === service.service && instance.duplicateOf !== undefined,
    )
    return mountOfCopy(root, this.#copiesVolume, isDuplicate ? twinCopiesFolder + path : path, target, isReadOnly)
  }

  /** Adds the folders of the database plug-ins to the sources in the image `node`. */
  #pluginMounts(service: Service): readonly unknown[] {
    return pluginFolders().map(({ folder, path }) => {
      const mount = { type: 'bind', source: path, target: `/firedrill/${folder}`, read_only: true }
      return this.#mountCopy(service, mount)
    })
  }

  /** Every volume, whether named, external or anonymous, becomes a new, labeled volume of the world. */
  #mounts(
    service: Service,
    { volumes, volumes_from: inherited, tmpfs }: ComposeService,
    image: Image,
  ): readonly unknown[] {
    const { definition, project } = this.#input
    const normalize = (path: unknown): string => String(path).replace(/\/?(:.*)?$/, '')
    const covered = new Set([...volumes.map(({ target }) => target), ...[tmpfs].flat()].map(normalize))
    const declared = inherited.length > 0 ? [] : image.volumes.filter((path) => !covered.has(normalize(path)))
    return [...volumes, ...composeService.parse({ volumes: declared }).volumes].map((mount, index) => {
      const { type, source } = mount
      if (type === 'volume') {
        const options = project.volumes[source ?? '']?.driver_opts
        const key = source === undefined ? `${composeKey(service)}-${index}` : stackKey(source)
        // Give an `outside` volume empty driver options. It then gets no real disk, so no disk fault affects it.
        if (source !== undefined && definition.settings.outside.includes(source) && !(source in project.services))
          return { ...mount, source: this.#volume(key, service, { driver_opts: {} }) }
        // Keep only the driver options of a tmpfs, because others could point to the user's own data.
        return {
          ...mount,
          source: this.#volume(key, service, options?.['type'] === 'tmpfs' ? { driver_opts: options } : {}),
        }
      }
      return this.#mountCopy(service, mount)
    })
  }

  #container(instance: Instance): ComposeEntry {
    const { definition, images } = this.#input
    const [service, settings] = [serviceOf(instance), this.#settingsOf(instance)]
    const image = images.services[instance.source] as Image
    const { LD_PRELOAD: preload = image.preload } = settings.environment
    const keysOf = (name: string): readonly string[] =>
      definition.topology.instances.filter(({ source }) => source === name).map(composeKey)
    const linked = Object.fromEntries(
      settings.links.map((link) => [link.split(':')[0], { condition: 'service_started' }]),
    )
    // firedrill starts these containers itself, and Compose only creates them. Their conditions are relaxed, because
    // Compose 1.29 would still wait for a job that has not started.
    const isStartedLater = instance.isDormant === true || findHeldServices(definition).includes(instance)
    const dependencies = Object.entries({ ...linked, ...settings.depends_on }).flatMap(([name, condition]) =>
      keysOf(name).map((key) => [
        key,
        isStartedLater || isLateJob(definition, name) ? { condition: 'service_started' } : condition,
      ]),
    )
    const namespaces = Object.entries(filterKeys(settings, (key) => ['pid', 'ipc'].includes(key))).map(
      ([key, mode]) => [key, String(mode).replace(/(?<=^service:).+/, (name) => keysOf(name)[0] ?? name)],
    )
    return {
      ...filterKeys(settings, (key) => ![...networkKeys, ...droppedKeys].includes(key)),
      ...Object.fromEntries(namespaces),
      ...this.#joinNetwork(service, settings),
      image: image.reference,
      platform: image.platform,
      labels: labelsOfCopy(definition.topology.allow, settings.labels),
      // NO_PROXY disables the proxies from ~/.docker/config.json, which Compose passes to every container.
      environment: {
        ...(this.#internetAccessOf(service) === 'never' && { NO_PROXY: '*', no_proxy: '*' }),
        ...settings.environment,
        ...(this.#hasClock(service) && { LD_PRELOAD: `${preload ?? ''} ${clockLibrary}`.trim() }),
      },
      deploy: filterKeys(settings.deploy, (key) => ['resources', 'restart_policy'].includes(key)),
      depends_on: Object.fromEntries(dependencies),
      volumes: [...this.#mounts(service, settings, image), ...this.#clockMounts(service)],
      volumes_from: settings.volumes_from.map((reference) =>
        reference.replace(/^(?:service:)?([^:]+)/, (_match, name: string) => keysOf(name)[0] ?? name),
      ),
    }
  }

  #joinNetwork(service: Service, settings = composeService.parse({})): ComposeEntry {
    const host = this.#hostOf(service)
    if (host === undefined) return { network_mode: 'host' }
    const { owner } = host
    if (owner.pod === undefined && owner.service === service.service) return this.#networkSettings(host)
    return {
      network_mode: `service:${composeKey({ site: owner.site, service: owner.pod ?? owner.service })}`,
      sysctls: filterKeys(settings.sysctls, (key) => !key.startsWith('net.')),
    }
  }

  #memberByHost(): Record<string, string> {
    const entries = membersOf(this.#input.definition.topology).flatMap((member) => {
      const interfaces = this.#hostOf(serviceOf(member))?.interfaces ?? []
      const hosts = this.#withAlternates(interfaces).flatMap(({ address, aliases }) => [address, ...aliases])
      return [...new Set(hosts)].map((host) => [host, member.service] as const)
    })
    return Object.fromEntries(entries.filter(([host]) => entries.filter(([other]) => other === host).length === 1))
  }

  #clients(area: Area): readonly (readonly [string, ComposeEntry])[] {
    const { definition, secrets } = this.#input
    const client = valueForSite(definition.clients, area)
    const settings = {
      ...client,
      // A client receives its HTTP templates when it is running. With an upload, they would not fit in a variable.
      driver: hasHttpWorkload(definition.topology) ? { kind: 'check', requests: {} } : client.driver,
      memberByHost: this.#memberByHost(),
      databasePlugins: pluginFolders().map(({ folder }) => folder),
      secrets,
    }
    const environment = { FIREDRILL_CLIENT: escapeDollars(JSON.stringify(settings)) }
    return this.#services
      .filter(({ kind, site }) => kind === 'client' && site === area)
      .map((service) => [
        composeKey(service),
        {
          ...(service.service === 'client' ? { environment, ...this.#program(service) } : this.#driver(service, area)),
          ...this.#joinNetwork(service),
        },
      ])
  }

  /**
   * Selects the client's program. A database plug-in is not in the client's bundle and imports the sources, so the
   * client must then run from those too.
   */
  #program(client: Service): ComposeEntry {
    const plugins = this.#pluginMounts(client)
    if (plugins.length === 0) return { volumes: [secretsMount] }
    return { command: ['node', 'src/containers/client/main.ts'], volumes: [secretsMount, ...plugins] }
  }

  #driver(service: Service, area: Area): ComposeEntry {
    const {
      definition,
      images: { driver: image },
    } = this.#input
    const { topology } = definition
    const region = nearestRegion(topology, area)
    const workload = localWorkload({ ...definition, instances: topology.instances }, region)
    if (typeof workload !== 'object' || !('command' in workload) || image === undefined)
      throw new TypeError('the workload is not a command')
    return escapeDollars({
      image: image.reference,
      platform: image.platform,
      labels: labelsOfCopy(topology.allow, {}),
      ...driverLimits,
      init: true,
      entrypoint: [`${toolsFolder}/busybox`, 'nc', '-ll', '-p', String(driverCommandPort), '-e', ...workload.command],
      healthcheck: { disable: true },
      environment: { NO_PROXY: '*', no_proxy: '*', FIREDRILL_REGION: region, ...workload.environment },
      volumes: [
        `tools-${area}:${toolsFolder}:ro`,
        this.#mountCopy(service, {
          type: 'bind',
          source: dirname(topology.file),
          target: '/workload',
          read_only: true,
        }),
        ...this.#mounts(service, composeService.parse({}), image),
      ],
    })
  }
}

/** Builds the world's compose file. Pure. @throws EnvironmentError if a stated subnet is too small */
export function buildWorldFile(input: WorldFileInput, allocation: WorldAllocation): StackComposeFile {
  return new WorldFile(input, allocation).build()
}
