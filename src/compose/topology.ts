// The topology of a compose stack, and the containers that follow from it.
import { withClock } from '#schema/faults/clock-skew.ts'
import type { EmulatedFailover } from '#databases/database.ts'
import { databaseOf, findScheme } from '#databases/registry.ts'
import { failoverPorts } from '#schema/faults/database-failover.ts'
import { areasOf } from '#schema/topology/layout.ts'
import type { RunbookDefaults } from '#schema/runbook/runbook.ts'
import { ports, type Region } from '#schema/topology/sites.ts'
import type { Dependency, Topology } from '#schema/topology/topology.ts'
import type { WorkloadName } from '#schema/load/workload.ts'
import type { Service } from '#schema/topology/service.ts'
import { steeringContainers } from '#schema/steering/modes.ts'
import { type Allowed, internetAccessOf } from './load/permissions.ts'

/** One container of the user's compose file. */
export interface Instance extends Pick<
  Service,
  | 'isDormant'
  | 'reserved'
  | 'product'
  | 'copyOf'
  | 'isPackaged'
  | 'restartPolicy'
  | 'isAppOrProxy'
  | 'hasComposeActions'
> {
  /** The service in the compose file. */
  readonly source: string
  /** The replica's number, counted from 1. */
  readonly replica: number
  /** The name in fault targets: the service's name, followed by the replica number if it has several replicas. */
  readonly service: string
  /** The region; null for jobs and for services listed under `outside`. */
  readonly site: Region | null
  readonly runsWith?: Region
  /** A `replica` is a database member. */
  readonly role: 'replica' | 'service' | 'job'
  /** The instance whose network namespace this one uses; usually itself. */
  readonly networkOwner: string
  readonly hasStaticAddress?: boolean
  /** The services that the clients of other regions call instead of this one, as with `{local:a,b,c}`. */
  readonly counterparts?: readonly string[]
  /**
   * Set if firedrill has duplicated this service of the compose file in another region. The duplicate has the original's
   * names on that region's networks, and its own copy of each bind mount.
   */
  readonly duplicateOf?: string
  /** Set for a container that firedrill has added to carry data between the two regions of an app. */
  readonly isGenerated?: true
}

/** A dependency: a container that stands in for a managed database, cache or broker, or another service of the app. */
export interface ManagedStore extends Dependency {
  readonly site: Region
  readonly networkOwner: string
  readonly port: number
  /** See `Database`. */
  readonly hasMonitorConnections?: true | undefined
  /** The network owners of its replicas. A provider keeps them connected, so a failover spares them. */
  readonly replicas: readonly string[]
  /** The services whose connections a failover cannot break or count. */
  readonly unobserved: readonly string[]
}

export function failoverOf({ product }: ManagedStore): EmulatedFailover | undefined {
  return product === undefined ? undefined : databaseOf(product).failover
}

export type ComposeTopology = Omit<Topology, 'dependencies'> &
  Readonly<{
    /** The absolute path of the topology file. Settings that may contain passwords are read from it when needed. */
    file: string
    label: string
    instances: readonly Instance[]
    /** A database URL's scheme, `http`, `check` or `command`. */
    driver: string
    /** The app's dependencies. Absent for a cluster. */
    dependencies?: readonly ManagedStore[]
    /** The proxies and apps that the workload does not pass through. */
    bypassed?: readonly string[]
    /** The paths that are only compared across a move. They may have placeholders. */
    pages?: readonly string[]
    /** The instances that the workload sends its requests to. */
    workloadHosts?: readonly string[]
    /** The services that may use a managed store. */
    apps?: readonly string[]
    /** Set if the workload names a database for the final read. */
    hasVerify?: boolean
    workloads: readonly WorkloadName[]
    consistencyLevels: readonly string[]
    /** How a member's role is determined: by the load client in its region, by a command, or not at all. */
    roleProbe: 'client' | 'exec' | 'none'
    defaults: RunbookDefaults
    allow?: Allowed
    /** The instances that preload the library of `clock-skew`. */
    clocks?: readonly string[]
    /** The origin of the HTTP workload's first request, with its host as the WAN knows it. */
    appOrigin?: string
    /** The host of an HTTP workload in each region that has one, if steering can stand in front of them. */
    entryPoints?: Readonly<{ hosts: Record<Region, string>; port: number }>
  }>

export const hasHttpWorkload = ({ driver }: ComposeTopology): boolean => ['http', 'check'].includes(driver)

export const podOf = (service: string): string => `pod-${service}`

export function membersOf({ instances }: ComposeTopology): readonly (Instance & { readonly site: Region })[] {
  return instances.flatMap(({ site, ...rest }) => (rest.role === 'replica' && site !== null ? [{ ...rest, site }] : []))
}

export function serviceOf({ service, site, role, networkOwner, runsWith }: Instance): Service {
  return {
    service,
    site,
    role,
    kind: role === 'job' ? 'job' : 'stack',
    linkClass: role === 'replica' ? 'replication' : 'app',
    port: null,
    hostname: networkOwner,
    ...(runsWith && { runsWith }),
    ...(site === null ? {} : { pod: podOf(networkOwner) }),
  }
}

/** Adds the features of the load client in a region, which also probes the members there, and reads the keys back. */
function withClientFeatures(topology: ComposeTopology, service: Service): Service {
  if (service.service !== 'client' || !topology.regions.some((region) => region === service.site)) return service
  return {
    ...service,
    events: topology.roleProbe === 'client' ? 'optional' : undefined,
    readsKeys: ['http', 'command'].includes(topology.driver) && !topology.hasVerify ? 'singly' : 'batched',
    sendsTo: findScheme(topology.driver) === undefined ? 'app' : 'database',
  }
}

export const hasDuplicates = ({ instances }: ComposeTopology): boolean =>
  instances.some(({ duplicateOf }) => duplicateOf !== undefined)

/** The user's services in the standby region of a stack with a manual failover, except for the replicas. */
export function listStandbyApps(topology: ComposeTopology): readonly Instance[] {
  const { instances, home, standbyServices = {}, laggingStores = [] } = topology
  const replicas = laggingStores.map((store) => standbyServices[store])
  return instances.filter(
    ({ site, service, isGenerated }) => site !== null && site !== home && !isGenerated && !replicas.includes(service),
  )
}

/** The dependencies that start with the world. */
export function activeDependenciesOf({ dependencies = [], instances }: ComposeTopology): readonly ManagedStore[] {
  return dependencies.filter((store) => !instances.find(({ service }) => service === store.service)!.isDormant)
}

export const hasRelay = (store: ManagedStore): boolean => failoverOf(store)?.relay !== undefined

/** The relays in the pods of the stores that need one. */
export function relaysOf({ dependencies = [], instances }: ComposeTopology): ReadonlyMap<ManagedStore, Service> {
  const relays = new Map<ManagedStore, Service>()
  for (const store of dependencies.filter(hasRelay)) {
    const owner = serviceOf(instances.find(({ service }) => service === store.service)!)
    const service = `firedrill-relay-${store.service}`
    relays.set(store, { ...owner, service, role: 'relay', image: 'node', port: failoverPorts.relay })
  }
  return relays
}

function isStore({ dependencies = [] }: ComposeTopology, { networkOwner }: Instance): boolean {
  return dependencies.some((store) => store.networkOwner === networkOwner)
}

/**
 * Whether an instance may get a new address. Steering resolves its entry points only once, and `database-failover`
 * relies on the addresses of the stores.
 */
export function canMove(topology: ComposeTopology, instance: Instance): boolean {
  const { instances, steering, entryPoints, hosts } = topology
  if (instance.site === null || hosts !== undefined || isStore(topology, instance)) return false
  if (steering && Object.values(entryPoints?.hosts ?? {}).includes(instance.networkOwner)) return false
  return !instances.some(({ service, hasStaticAddress }) => service === instance.networkOwner && hasStaticAddress)
}

/** Lists the world's containers. Pods come first, because the other containers join their network namespaces. */
export function composeServices(topology: ComposeTopology): readonly Service[] {
  const clients = areasOf(topology).flatMap((site): readonly Service[] => {
    const common = {
      site,
      kind: 'client',
      linkClass: 'app',
      role: 'client',
      hostname: `firedrill-client-${site}`,
      pod: podOf('client'),
    } as const
    const receivesSecrets = hasHttpWorkload(topology)
    const client = { ...common, service: 'client', image: 'node', port: ports.control, receivesSecrets }
    return topology.driver === 'command' ? [{ ...common, service: 'driver', port: null }, client] : [client]
  })
  const steering = steeringContainers(topology).map(({ sharesNetworkWith: owner, ...own }) => ({
    ...own,
    pod: podOf(owner ?? own.service),
    hostname: clients.find(({ service, site }) => service === owner && site === own.site)?.hostname ?? own.hostname,
  }))
  const isApp = ({ service }: Instance): boolean => topology.apps?.includes(service) === true
  const entryHosts = Object.values(topology.entryPoints?.hosts ?? {})
  const instances = topology.instances.map((instance) => ({
    ...serviceOf(instance),
    reserved: instance.reserved,
    product: instance.product,
    copyOf: instance.copyOf,
    isPackaged: instance.isPackaged,
    isWatched: instance.isGenerated !== true,
    isOffline: internetAccessOf(topology.allow, instance.source) !== 'always',
    isOnlineAtStartup: internetAccessOf(topology.allow, instance.source) === 'startup',
    isDormant: instance.isDormant,
    restartPolicy: instance.restartPolicy,
    hasComposeActions: instance.hasComposeActions,
    isAppOrProxy: instance.isAppOrProxy === true && (!isStore(topology, instance) || isApp(instance)),
    canMove: canMove(topology, instance),
    isBypassed: topology.bypassed?.includes(instance.service) === true,
    isApp: isApp(instance) && !instance.isDormant,
    isEntryPoint: entryHosts.includes(instance.networkOwner),
    clock: topology.clocks?.includes(instance.service) ? {} : undefined,
  }))
  const services: readonly Service[] = [...instances, ...relaysOf(topology).values(), ...clients, ...steering]
  const pods = services.flatMap(({ pod, ...owner }): readonly Service[] => {
    const image = owner.clock === undefined ? 'pod' : withClock('pod')
    return pod === podOf(owner.service)
      ? [{ ...owner, service: pod, kind: 'pod', image, port: null, isDormant: false, isAppOrProxy: false }]
      : []
  })
  return [...pods, ...services.map((service) => withClientFeatures(topology, service))]
}
