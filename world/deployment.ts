// The part of a stack that `world/` needs in order to create, inspect and repair its containers.
import type { Topology } from '#protocol/topology.ts'
import type { HostConfig } from '#runtime/config.ts'
import type { Service, Target } from '#protocol/service.ts'
import type { ComposeFile, WorldAllocation } from '#protocol/compose-file.ts'
import type { Compose } from './docker/compose.ts'
import type { Engine } from './docker/docker-engine.ts'
import type { RunningWorld } from './running-world.ts'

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
  /** Counts the data that deleting a world would discard; null if unknown. Only an empty world is replaced without consent. */
  countRecords?(world: RunningWorld<T>): Promise<number | null>
}
