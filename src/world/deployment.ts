// The part of a stack that `src/world/` needs in order to create, inspect and repair its containers.
import type Dockerode from 'dockerode'
import type { Topology } from '#schema/topology/topology.ts'
import type { RecreatedContainer, Service, Target } from '#schema/topology/service.ts'
import type { StackComposeFile, WorldAllocation } from '#schema/world/compose-file.ts'
import type { ProcessResult, RunOptions } from '#util/child-process.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { WanSnapshot } from '#schema/world/wan-snapshot.ts'
import type { ContainerWorld } from './running-world.ts'

/**
 * Returns the Docker client of a remote host. Undefined selects the hub, which is the Docker host that runs the WAN.
 */
export type DockerAt = (host: string | undefined) => Dockerode

/** Access to Docker and Docker Compose for a stack that brings its own files and images. */
export interface PrepareContext {
  readonly dockerAt: DockerAt
  /** Whether the hub is another machine, which cannot mount this machine's files. */
  readonly isHubRemote: boolean
  /** Whether the hub runs in a virtual machine with which this machine shares its files. */
  readonly isHubVirtual: boolean
  readonly composeVersion: string
  /** True if the compose file is only printed, so that nothing may be built, pulled or started. */
  readonly isPreview: boolean
  /**
   * Runs Docker Compose against the hub, with additional variables. Builds run one at a time. Rejects only if it is
   * interrupted.
   */
  runCompose(argv: readonly string[], options: Pick<RunOptions, 'cwd' | 'environment'>): Promise<ProcessResult>
  /** Null if the hub has no such image. */
  findImageId(reference: string): Promise<string | null>
  /** Builds those of the images that are firedrill's own, such as `firedrill-postgres`. */
  buildBundledImages(references: readonly string[]): Promise<void>
  /** Displays the progress of long work. */
  step(title: string, work: () => Promise<void>): Promise<void>
  /** Registers strings that are removed from progress, logs and records. */
  addSecrets(secrets: readonly string[]): void
  /** Registers JSON values besides the topology on which the world depends. A world with other inputs is out of date. */
  addInputs(inputs: readonly unknown[]): void
}

export interface StartContext<T extends Topology> {
  readonly world: ContainerWorld<T>
  /** Runs `compose up` for these keys of the compose file (default: all). With `start: false`, only creates them. */
  up(options?: {
    readonly services?: readonly string[]
    readonly start?: false
    readonly signal?: AbortSignal
  }): Promise<void>
  readonly signal: AbortSignal
  readonly note: (text: string) => void
}

/** The operations that let a stack's world return to the state after its setup without being recreated. */
export interface ResetSupport<T extends Topology = Topology> {
  /**
   * A fingerprint of the settings of the WAN, the networks, the pods and the load clients. A reset keeps all of those,
   * so the world must be recreated if this changes.
   */
  readonly testbed: string
  /** One fingerprint for each step of the setup. See `setupProgress`. */
  readonly steps: readonly string[]
  /** The reason why the world can have no snapshot. Each reset then repeats the setup. */
  readonly obstacle: string | undefined
  /** A snapshot that is older than this is not used. */
  readonly maxAgeMs: number
  /**
   * Shuts the stack's own services down, so that they save their data. If a service kept data of the setup only in
   * memory, so that a snapshot of the files would lack it, returns a description of that problem.
   */
  stop(world: ContainerWorld<T>, hasWritten: (target: Target) => Promise<boolean>): Promise<string | null>
  /** Whether the world still lacks a standby that `ReadyOptions.withoutStandby` has postponed. */
  lacksStandby?(world: ContainerWorld<T>): Promise<boolean>
  /** Starts the stopped or restored containers, other than the jobs. Most pods are still running. */
  start(world: ContainerWorld<T>, options: RestartOptions): Promise<void>
}

export interface RestartOptions {
  readonly signal: AbortSignal
  readonly note: (text: string) => void
  /** The stack's own containers exist only once this has resolved. */
  readonly beforeStack: Promise<unknown>
}

export interface PreparedStack<T extends Topology = Topology> {
  /** Returns the compose file, in which each network gets one of the allocated prefixes. Pure. */
  composeFile(allocation: WorldAllocation): StackComposeFile
  /** Starts the containers once the WAN is running. Default: `up()`. */
  start?(context: StartContext<T>): Promise<void>
  /** Without this support, a world whose data must be discarded is recreated. */
  readonly reset?: ResetSupport<T> | undefined
}

/** A prepared stack, with the facts that `prepareWithDocker` has collected or derived. */
export interface PreparedWorld extends PreparedStack {
  /** A fingerprint of the world's inputs, except the topology and firedrill's images. Empty if there are no others. */
  readonly fingerprint: string
  readonly secrets: readonly string[]
  readonly networkCount: number
}

export interface ReadyOptions {
  readonly isNew: boolean
  /** On the `performance.now()` clock: when the containers began to start. Default: now. */
  readonly startedMs?: number
  /** Set only by `fault heal`: the missing containers that it has just recreated. */
  readonly recreated?: readonly RecreatedContainer[]
  /**
   * Set while a new workload is being recorded. The stack then neither tests its current workload nor searches for one.
   */
  readonly withoutWorkload?: true | undefined
  /**
   * Set if a snapshot follows. A stack that derives a standby region from its data then stops before that, so that each
   * restore derives a new one.
   */
  readonly withoutStandby?: boolean
  /** Set if the stores have just been started with the data of a snapshot. */
  readonly isFromSnapshot?: boolean
  readonly signal: AbortSignal
  /** Receives the unmet conditions while waiting. */
  readonly note?: (text: string) => void
  /** Prints a permanent message, for example that a file was changed. In contrast, each `note` replaces the last. */
  readonly say?: (text: string) => void
}

/** An interval in which the stack itself applies these Docker actions to these containers. */
export interface PlannedActivity {
  readonly containers: readonly string[]
  readonly actions: readonly string[]
  readonly fromNs: bigint
  /** The end of the interval; null while the activity is in progress. */
  readonly toNs: bigint | null
}

/** The part of `Stack` that src/world/ calls. */
export interface Deployment<T extends Topology = Topology> {
  /** The value of `Topology.stack`. */
  readonly name: string
  /** Every container except the WAN. Within a site, they start in this order. Pure. */
  services(topology: T): readonly Service[]
  /**
   * Validates the inputs and obtains other images. Creates no container, network or volume.
   * @param connect starts to use Docker; a stack that has only firedrill's images does not need it
   * @throws UserError
   */
  prepare(topology: T, connect: () => Promise<PrepareContext>): Promise<PreparedStack<T>>
  /**
   * Waits until the world is healthy and writable. The caller watches for exits of containers that have an `image`, and
   * afterwards waits for steering.
   * @returns the regions that must now pass the steering's health checks
   * @throws UserError if the world is not ready in time
   */
  waitUntilReady(world: ContainerWorld<T>, options: ReadyOptions): Promise<readonly Region[]>
  /** The command-line arguments that select this topology, such as `['--topology', 'patroni.yaml']`. */
  commandOptions(topology: T): readonly string[]

  /** The regions in which `Service.atStandby` applies now. Default: none. */
  standbyRegions?(world: ContainerWorld<T>): Promise<readonly Region[]>
  /** Quick checks that run before images are built, and in a dry run. @throws UserError */
  precheck?(topology: T, dockerAt: DockerAt): Promise<unknown>
  /** Counts the data that deleting a world would discard; null if unknown. Only an empty world is replaced without consent. */
  countRecords?(world: ContainerWorld<T>): Promise<number | null>
  /** The stack's own Docker actions, which a drill must not report as interference. Pure. */
  plannedActivities?(wan: WanSnapshot): readonly PlannedActivity[]
  /** Tasks that run in the watchdog process. One that throws is restarted. */
  readonly watchdogTasks?: readonly { run(world: ContainerWorld<T>, log: (line: string) => void): Promise<void> }[]
}
