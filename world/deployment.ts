// The part of a stack that `world/` needs in order to create, inspect and repair its containers.
import { hostOfSite, remoteHostsOf } from '#protocol/hosts.ts'
import type { Topology } from '#protocol/topology.ts'
import type { HostConfig } from '#runtime/config.ts'
import { type Service, type Target, uplinkOf } from '#protocol/service.ts'
import type { Compose } from './docker/compose.ts'
import type { Engine } from './docker/docker-engine.ts'
import type { RunningWorld } from './running-world.ts'
import type { DesignedRole, Resource } from './failover-roles.ts'

export type ComposeEntry = Readonly<Record<string, unknown>>

/** Compose interpolates the values, so a literal `$` must be written as `$$`. */
export interface ComposeFile {
  readonly services: Readonly<Record<string, ComposeEntry>>
  readonly networks: Readonly<Record<string, ComposeEntry>>
  readonly volumes: Readonly<Record<string, ComposeEntry>>
  readonly secrets?: Readonly<Record<string, ComposeEntry>>
  readonly configs?: Readonly<Record<string, ComposeEntry>>
  /** Repeated values, by the name of the YAML anchor that abbreviates them. */
  readonly fragments?: Readonly<Record<string, object>>
}

/** The resources that were allocated to a new world. */
export interface WorldAllocation {
  readonly world: string
  /** Distinguishes this world from earlier ones with the same name. */
  readonly creationId: string
  /** The first three octets of each /24 that the stack requested, such as `198.18.0`. */
  readonly prefixes: readonly string[]
  /** The tag of firedrill's own images. */
  readonly tag: string
}

export interface PrepareContext {
  readonly engine: Engine
  readonly config: HostConfig
  readonly compose: Compose
  readonly world: string
  readonly tag: string
  readonly signal: AbortSignal
}

export interface StartContext<T extends Topology> {
  readonly world: RunningWorld<T>
  /** Runs `compose up` for these keys of the compose file (default: all). With `start: false`, only creates them. */
  up(options?: {
    readonly services?: readonly string[]
    readonly start?: false
    readonly signal?: AbortSignal
  }): Promise<void>
  readonly signal: AbortSignal
  readonly note: (text: string) => void
}

export interface PreparedStack<T extends Topology = Topology> {
  /** A hash of the inputs other than the topology and firedrill's images. A world with another hash is out of date. */
  readonly fingerprint: string
  /** Names those inputs in the message "... has changed". */
  readonly fingerprintOf?: string
  /** Strings that `RunningWorld.redact` removes. */
  readonly secrets: readonly string[]
  /** The number of /24 networks to allocate. */
  readonly networkCount: number
  /**
   * Pure. `services.wan` contains only the stack's additions to the WAN: `networks`, `environment`, `volumes` and limits.
   * The testbed adds the rest of it, its out-of-band network, the `secrets` volume, and the world's labels on every entry.
   */
  composeFile(allocation: WorldAllocation): ComposeFile
  /** Starts the containers once the WAN is running. Default: `up()`. */
  start?(context: StartContext<T>): Promise<void>
}

export interface ReadyOptions {
  readonly isNew: boolean
  readonly signal: AbortSignal
  /** Receives the unmet conditions while waiting. */
  readonly note?: (text: string) => void
}

export interface Deployment<T extends Topology = Topology> {
  /** The value of `Topology.stack`. */
  readonly name: string
  /** Every container except the WAN. Within a site, they start in this order. Pure. */
  services(topology: T): readonly Service[]
  /** The names of the firedrill images that its containers run, such as `node` and `pod`. */
  images(topology: T): readonly string[]
  /**
   * Validates the inputs and obtains other images. Creates no container, network or volume.
   * @throws UserError
   */
  prepare(topology: T, context: PrepareContext): Promise<PreparedStack<T>>
  /** Also reports containers that exit. @throws UserError if the world does not become healthy and writable in time */
  waitUntilReady(world: RunningWorld<T>, options: ReadyOptions): Promise<void>
  /** The command-line arguments that select this topology, such as `['--topology', 'patroni.yaml']`. */
  commandOptions(topology: T): readonly string[]
  /** Containers that are stopped on purpose. Default: none. */
  dormant?(world: RunningWorld<T>): Promise<readonly Target[]>
  /** Quick checks that run before images are built, and in a dry run. @throws UserError */
  precheck?(topology: T, docker: Engine['docker']): Promise<unknown>
  /** The memory that Docker must have. Default: enough for the testbed. */
  memoryGiB?(topology: T): number
  /** The total size of the in-memory disks, in addition to `memoryGiB`. */
  tmpfsBytes?(topology: T): number
  /** The settings that determine which containers and data sets exist. Default: all. */
  readonly layoutSettings?: readonly string[]
  /** The role that `lint` expects. By default, and for null, containers have `Service.role` and the rest any role. */
  designedRole?(resource: Resource, topology: T): DesignedRole | null
  /** Counts the data that deleting a world would discard; null if unknown. Only an empty world is replaced without consent. */
  readonly records?: { readonly noun: string; count(world: RunningWorld<T>): Promise<number | null> }
}

const deployments = new Map<string, Deployment>()

export function registerDeployment(deployment: Deployment): void {
  deployments.set(deployment.name, deployment)
}

/** @throws RangeError if no such stack is registered */
export function deploymentOf({ stack }: Pick<Topology, 'stack'>): Deployment {
  const found = deployments.get(stack)
  if (found === undefined) throw new RangeError(`unknown stack ${JSON.stringify(stack)}`)
  return found
}

/** Every container of a world except the WAN. */
export function listServices(topology: Topology): readonly Service[] {
  const own = deploymentOf(topology).services(topology)
  return topology.swarm === undefined ? own : [...topology.swarm.hosts.map(({ name }) => uplinkOf(name)), ...own]
}

/** The remote host of a container, or undefined for the hub, which runs all load clients. */
export function hostOfTarget(topology: Topology, target: Target): string | undefined {
  const own = topology.swarm && findService(topology, target)
  if (own?.kind === 'wan')
    return remoteHostsOf(topology).find(({ name }) => uplinkOf(name).service === own.service)?.name
  return own?.role === 'client' ? undefined : hostOfSite(topology, own?.runsWith ?? target.site)
}

export function findService(topology: Topology, { site, service }: Target): Service | undefined {
  return listServices(topology).find((each) => each.site === site && each.service === service)
}

export function jobsOf(topology: Topology): readonly Target[] {
  return listServices(topology).filter(({ kind }) => kind === 'job')
}

/** The containers that are not expected to run: jobs, and those that the stack has stopped on purpose. */
export async function dormantTargets(world: RunningWorld): Promise<readonly Target[]> {
  return [...jobsOf(world.topology), ...((await deploymentOf(world.topology).dormant?.(world)) ?? [])]
}
