// The containers of a world: their names, their definitions and their observed state.
import type { LinkClass, Region, Site } from './sites.ts'
import type { Topology } from './topology.ts'
import { hostOfSite } from './hosts.ts'

/** One container of a world. `site` is null for the WAN and for containers outside all sites. */
export interface Target {
  readonly site: Site | null
  readonly service: string
}

export const wanTarget: Target = { site: null, service: 'wan' }

/** Returns a name such as `client.na`, or `wan`. */
export function targetName(target: Target): string {
  return target.site === null ? target.service : `${target.service}.${target.site}`
}

/** The name in reports: `redis1`, or `postgres.a` if several sites have that service. */
export function shortName(all: readonly Target[], target: Target): string {
  const isAmbiguous = all.some(({ service, site }) => service === target.service && site !== target.site)
  return isAmbiguous ? targetName(target) : target.service
}

/** The replicas of the compose service `worker` are named `worker-1`, `worker-2` and so on. */
export const withoutReplicaNumber = (name: string): string => name.replace(/-\d+$/, '')

export function includesTarget(targets: readonly Target[], { site, service }: Target): boolean {
  return targets.some((target) => target.site === site && target.service === service)
}

/** Describes a container that preloads the library of `clock-skew`. */
interface SkewableClock {
  /** Set if the program must not be starved of CPU when its clock jumps (contributing/fault-injection.md#clock-skew). */
  readonly isSensitive?: true
}

export interface Resources {
  readonly cpus: number
  readonly memoryBytes: number
}

/** The definition of a container. */
export interface Service extends Target {
  /**
   * `stack`: part of the system under test, and a possible fault target. `client`: generates load. `pod`: owns the
   * network namespace of other containers. `job`: runs once at creation and is never restarted. `wan`: an uplink.
   * `disks`: the disk keeper.
   */
  readonly kind: 'stack' | 'client' | 'pod' | 'job' | 'wan' | 'disks'
  readonly linkClass: LinkClass
  /** The `failover_role` label. */
  readonly role: string
  /** A TCP port that opens when the service has started; null if none is known. */
  readonly port: number | null
  /** The name by which other containers reach it. */
  readonly hostname: string
  /** Set if steering sends clients to it. If no service sets it, every region can receive clients. */
  readonly isEntryPoint?: boolean
  /** The pod, in the same site, whose network namespace it uses. Assume that its own image has no shell or tools. */
  readonly pod?: string
  /** A container in the same site, other than a pod, whose network namespace it uses. */
  readonly sharesNetworkWith?: string
  /** Set if its control listener serves GET /events. Missing `required` events make some results unknown. */
  readonly events?: 'required' | 'optional' | undefined
  /** True if a drill checks its clock through its control listener, as it does for the load clients. */
  readonly isTimed?: boolean
  /** Set if it answers POST /final-read for its region. `singly` means one request to the stack for each key. */
  readonly readsKeys?: 'batched' | 'singly' | undefined
  /** For a load client of a user's stack: whether it connects with firedrill's driver, or through their app or command. */
  readonly sendsTo?: 'database' | 'app'
  /** True if it records the tokens and cookies that it receives in `issuedSecretsFile`. */
  readonly receivesSecrets?: boolean
  /**
   * How the stack scales this container down while its region is a standby: it stops it (`dead`), or limits its CPU or
   * memory. A new world starts with nothing scaled down.
   */
  readonly atStandby?: readonly ('dead' | 'cpu' | 'memory')[]
  /** True if it is created with the world, but runs only after a `start` step. */
  readonly isDormant?: boolean | undefined
  /**
   * The container's resources in normal operation (docs/learn/patterns.md). Null if the container counts toward its
   * region's capacity, but declares no resources.
   */
  readonly reserved?: Resources | null | undefined
  /** True for a proxy or app that the workload does not pass through. */
  readonly isBypassed?: boolean
  /** True if it may use the managed database, so that a drill restarts it after a failover has damaged it. */
  readonly isApp?: boolean
  /** Set for a user's service, whose recovery a drill judges by its log and its traffic. Its name must be unique. */
  readonly isWatched?: boolean
  /**
   * Set for a user's service that has no internet access once it has started, so that the WAN can emulate the third
   * parties that it calls.
   */
  readonly isOffline?: boolean
  /** True if it has internet access only while the world starts. */
  readonly isOnlineAtStartup?: boolean
  /** The kind of store or coordinator that it appears to be, such as `redis`. */
  readonly product?: string | undefined
  /**
   * If several of the user's services have the same command and the same build or image repository, the first of them.
   * Absent for that first service itself.
   */
  readonly copyOf?: string | undefined
  /** True for a user's service whose image the project does not build. */
  readonly isPackaged?: boolean | undefined
  /** True for a user's service that is not known to be a store, a coordinator or a tool. */
  readonly isAppOrProxy?: boolean | undefined
  /** Set for a user's service in a region. `always` includes `unless-stopped`. */
  readonly restartPolicy?: 'no' | 'on-failure' | 'always' | undefined
  /** True if `composeActionsFile` has an entry for it. */
  readonly hasComposeActions?: boolean | undefined
  /** True if a fault can give it another address. */
  readonly canMove?: boolean
  /** A job that prepares a region's files runs on that region's host. */
  readonly runsWith?: Region
  /** The interactive program that `connect` runs. Default: a shell. */
  readonly connectCommand?: readonly string[] | undefined
  /**
   * The container's `cpu_shares`. Only a container that sets this can be given a lower CPU priority while it starts.
   */
  readonly cpuShares?: number
  /** One of firedrill's images, such as `node`. Such a container gets the testbed's defaults and is never restarted. */
  readonly image?: string
  /** A user's local image that replaces `image`. Rebuilding it makes the world out of date. */
  readonly userImage?: string
  /**
   * An estimate of the memory that the container needs. Docker must have the sum of these, plus 1 GiB for the testbed.
   * It is not a limit.
   */
  readonly memoryGiB?: number
  /** Whether it has a volume for its data. Absent if that depends on a user's image. */
  readonly hasVolume?: boolean
  /** Set if its region can be the primary, and elect one, without it. */
  readonly isAuxiliary?: true
  /**
   * Set for the container that takes longest to start when its region restarts. Its CPU priority is not lowered while
   * it starts, so its normal priority must be low.
   */
  readonly isSlowToStart?: true
  /** Set if it answers GET /clock on the control port, which verifies a pause independently of Docker. */
  readonly hasControlApi?: true
  readonly clock?: SkewableClock | undefined
}

/** The container that connects a remote host to the WAN (src/containers/wan/uplink.ts). */
export function uplinkOf(host: string): Service {
  const service = `uplink-${host.replaceAll(/[.+]/g, '_')}`
  return { site: null, service, kind: 'wan', linkClass: 'app', role: 'wan', port: null, hostname: service }
}

export interface ContainerFacts extends Target {
  readonly id: string
  readonly name: string
  readonly image: string
  /** The container's remote host; absent on the hub. */
  readonly host?: string
  /** `unreachable`: Docker on its host does not respond, so `id`, `name`, `image` and `networks` are empty. */
  readonly state: 'unreachable' | 'created' | 'running' | 'paused' | 'restarting' | 'removing' | 'exited' | 'dead'
  /** Present if it is running and has a health check. */
  readonly health?: 'starting' | 'healthy' | 'unhealthy'
  /** Present if it has exited or is restarting. */
  readonly exitCode?: number
  readonly failoverRole: string | null
  /** Names of the networks that it is attached to. */
  readonly networks: readonly string[]
}

/** The remote host of a stack's container, or undefined for the hub, which runs all load clients. */
export function hostOfService(topology: Topology, { role, runsWith, site }: Service): string | undefined {
  return role === 'client' ? undefined : hostOfSite(topology, runsWith ?? site)
}

export interface RecreatedContainer {
  /** `client.na` */
  readonly container: string
  /** True if its volume had to be recreated too. */
  readonly isEmpty: boolean
}
