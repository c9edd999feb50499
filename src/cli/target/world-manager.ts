// Starts a command's world on demand. The world's data is discarded only if this command created the world, the user
// agreed, or an earlier drill announced that the next drill would reset it.
import type { Command } from 'commander'
import { leftoverReason } from '#run/reset/leftover-state.ts'
import { prepareWorld } from '#run/reset/ready-world.ts'
import { describeStack } from '#extensions/registry.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { wanTarget } from '#schema/topology/service.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { lockWorld, type WorldLock } from '#world/locks/world-lock.ts'
import { connectEngine, type Engine } from '#world/docker/docker-engine.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { fingerprintLabel } from '#world/docker/testbed.ts'
import { EditNeeded, EnvironmentError } from '#util/errors.ts'
import { topologyDifferences, withWorkloadOf } from '#schema/topology/topology-difference.ts'
import { recreateCommand } from '#world/topology-environment.ts'
import { listWorlds } from '#world/docker/world-containers.ts'
import { removeWorld } from '#world/down.ts'
import { maxWorldNameLength } from '#schema/names.ts'
import { isDueForReset, readDataState, readMarks } from '#world/reset/data-state.ts'
import { bringUp } from '#world/up.ts'
import type { UpOptions } from '#world/up-options.ts'
import type { LockOwner } from '#schema/world/locks.ts'
import type { CasesOptions } from '#run/run-cases.ts'
import { type EarlierDrill, hashInputs, type PlanSource, requireSameInputs } from '#run/resume.ts'
import type { DrillResult } from '#run/run-drill.ts'
import { ensureDashboard } from '#dashboard/address.ts'
import { firedrill } from '#world/host/checkout.ts'
import { canPrompt, promptYesNo } from '../output/prompt.ts'
import { drillProgress } from '../output/drill-progress.ts'
import { ensureWatchdog } from '../watchdog/watchdog.ts'
import { formatWorldFlag, hostConfig, printNotice } from '../shared.ts'

export interface RecreateOptions {
  readonly recreate?: true
  readonly restore?: true
  readonly yes?: true
}

export function addRecreateOption(command: Command): Command {
  if (command.options.every((option) => option.long !== '--yes'))
    command.option('--yes', 'confirm --recreate or --restore without prompting')
  return command
    .option('--recreate', 'delete an existing world and its data, then create it again; needs confirmation or --yes')
    .option('--restore', "discard a world's data, and return to the state after its setup; needs confirmation or --yes")
}

export interface WorldManagerOptions extends RecreateOptions {
  readonly world: string
  /** The activity that the lock reports to other commands. */
  readonly doing: string
  readonly purpose?: LockOwner['purpose']
  readonly interrupted: AbortSignal
  /** Start the world's dashboard too. */
  readonly dashboard?: boolean
  /** The caller removes the world, even if its start fails. */
  readonly isTemporary?: true
  /** Set if the world must not search for the workload's requests or try them. See `ReadyOptions`. */
  readonly withoutWorkload?: true
}

/**
 * Updates a runbook with the requests that the world discovered after the runbook was loaded.
 * @throws EnvironmentError if the workload was changed in another way
 */
function withCompletedWorkload(runbook: Runbook, actual: Topology): Runbook {
  const { topology } = runbook
  const { isAvailabilityOnly } = describeStack(topology)
  // If the workload writes, `load.reads` was derived from the number of requests, so that number must not change.
  const isOfSameKind =
    isAvailabilityOnly === describeStack(actual).isAvailabilityOnly &&
    (isAvailabilityOnly || topology.requests?.length === actual.requests?.length)
  if (isOfSameKind) return { ...runbook, topology: withWorkloadOf(topology, actual) }
  throw new EnvironmentError(`the workload in ${topology.file} was edited after this command began; run it again`)
}

interface DrillRequest extends Omit<CasesOptions, 'world' | 'progress' | 'signal' | 'lost' | 'finished'> {
  /** An earlier drill, whose finished cases are kept. */
  readonly earlier?: EarlierDrill | undefined
  readonly source?: PlanSource
}

type StartOptions = Pick<UpOptions, 'whyDiscard' | 'mustRecreate' | 'wantsSnapshot' | 'prepared'>

export class WorldManager implements AsyncDisposable {
  readonly engine: Engine
  readonly lock: WorldLock
  /** Aborted when the command is interrupted or loses the lock. */
  readonly signal: AbortSignal
  readonly #options: WorldManagerOptions
  #world: DockerWorld | null = null
  #mayDelete = false
  /** Set from the creation or the reset of the world until `ready` hands it out. */
  #isUnused = false
  /** The inputs of the latest start. */
  #prepared: UpOptions['prepared']

  private constructor(options: WorldManagerOptions, engine: Engine, lock: WorldLock) {
    this.engine = engine
    this.#options = options
    this.lock = lock
    this.signal = AbortSignal.any([options.interrupted, lock.lost])
  }

  /** Connects to Docker, and locks the world until the manager is disposed. */
  static async open(options: WorldManagerOptions): Promise<WorldManager> {
    const { world, doing, purpose } = options
    const engine = await connectEngine(hostConfig(), printNotice)
    const lock = await lockWorld({ docker: engine.docker, world, doing, purpose, say: printNotice })
    return new WorldManager(options, engine, lock)
  }

  /** Starts or reuses the world. @throws EnvironmentError, in which case an existing world is left unchanged */
  async start(topology: Topology, options: StartOptions): Promise<DockerWorld> {
    if (this.#world !== null && topologyDifferences(topology, this.#world.topology).length === 0) return this.#world
    const { world: name, interrupted: signal } = this.#options
    await this.disconnect()
    let watchdog: Promise<void> | undefined
    const startWatchdog = (): Promise<void> => (watchdog ??= ensureWatchdog(this.engine, name, { injects: this.lock }))
    const wantsDashboard = this.#options.dashboard === true
    const isFirstStart = this.#prepared === undefined
    let earlyDashboard: Promise<unknown> = Promise.resolve()
    let hasNewContainers = false
    const onContainersStarted = (): void => {
      hasNewContainers = true
      // Its error is reported below, where it is awaited.
      startWatchdog().catch(() => {})
      // After a failure, announceDashboard tries again and reports the error.
      if (wantsDashboard) earlyDashboard = ensureDashboard(name, hostConfig().environment).catch(() => {})
    }
    const up = await bringUp({
      engine: this.engine,
      config: hostConfig(),
      world: name,
      topology,
      say: printNotice,
      signal,
      lock: this.lock,
      ...options,
      mustRecreate: options.mustRecreate ?? (this.#options.recreate === true && this.#prepared === undefined),
      confirmDelete: this.#removalConfirmation(),
      withoutWorkload: this.#options.withoutWorkload,
      startWatchdog,
      onContainersStarted,
    }).catch((error: unknown) => {
      if (error instanceof EditNeeded && !this.#options.isTemporary)
        printNotice(
          `world ${name} is kept for your next attempt; to remove it: ${firedrill} down${formatWorldFlag(name)}`,
        )
      throw error
    })
    this.#mayDelete ||= up.created
    this.#isUnused = up.created
    this.#prepared = up.prepared
    this.#world = up.world
    const announce = () => (isFirstStart || hasNewContainers ? announceDashboard(name, wantsDashboard) : undefined)
    await Promise.all([startWatchdog(), earlyDashboard.then(announce)])
    return up.world
  }

  /** Prepares the world for a drill: healthy, no faults, primary in the home region, enough free space for the load. */
  async ready(topology: Topology, runbook?: Runbook): Promise<DockerWorld> {
    // Check for a due reset before starting, because a world that the last drill broke would fail to start.
    const isDue = runbook !== undefined && (await this.isDueForReset())
    this.#mayDelete ||= isDue
    const options = { wantsSnapshot: runbook !== undefined }
    const world = await (isDue
      ? this.#discardData(topology, { ...options, whyDiscard: leftoverReason })
      : this.start(topology, options))
    const recreate = (why: string): Promise<DockerWorld> => this.recreate(why, topology)
    const preparation = { recreate, isUnused: this.#isUnused, progress: drillProgress, signal: this.signal }
    return prepareWorld(world, preparation).finally(() => (this.#isUnused = false))
  }

  /**
   * Returns the world in the state after its setup. It is left as it is if nothing has marked its data as changed.
   * @throws EnvironmentError if the world may contain a user's data
   */
  async restore(topology: Topology): Promise<DockerWorld> {
    const marks = await this.#inWorld(readMarks)
    if (!marks?.isChanged && !marks?.isKept) return this.start(topology, { wantsSnapshot: true })
    if (marks.isKept && this.#removalConfirmation() === null)
      throw new EnvironmentError(
        `world ${this.#options.world} may contain your own data, because "up" or "connect" has used it. To discard that data, add --restore.`,
      )
    return this.#discardData(topology, { whyDiscard: leftoverReason, wantsSnapshot: true, prepared: this.#prepared })
  }

  /** Prepares the world and runs one drill in it. */
  async drill({ earlier, source, ...options }: DrillRequest, progress = drillProgress): Promise<DrillResult> {
    const { runbook } = options.loaded
    // Import run-cases.ts only now, because it loads the database clients, which a dry run does not need.
    const [world, { runCases }] = await Promise.all([
      this.ready(runbook.topology, runbook),
      import('#run/run-cases.ts'),
    ])
    const completed = withCompletedWorkload(runbook, world.topology)
    if (runbook.cases !== undefined)
      completed.inputs = await hashInputs(completed, await this.#readFingerprint(), source)
    if (earlier !== undefined) requireSameInputs(earlier, completed.inputs!, source)
    const resetWorld = (): Promise<DockerWorld> => this.ready(runbook.topology)
    return runCases({
      ...options,
      loaded: { ...options.loaded, runbook: completed },
      speed: earlier?.runbook.calibration ?? options.speed,
      finished: earlier?.finished,
      world,
      resetWorld,
      // Reuse the prepared images and files, so that all cases run the same code even if the user is editing it.
      discardData: (whyDiscard) =>
        this.#discardData(runbook.topology, { whyDiscard, wantsSnapshot: true, prepared: this.#prepared }),
      canDiscard: async () => this.#mayDelete || (await this.isDueForReset()),
      canRestore: () => this.#canRestore(),
      withFreshWorld: (use) => this.#withFreshWorld(runbook.topology, use),
      progress,
      signal: this.signal,
      lost: this.lock.lost,
    })
  }

  /**
   * Runs `use` in a second world. A world has its own volumes and its own copies of the bind mounts, so the two share
   * no data.
   */
  #withFreshWorld(topology: Topology, use: (world: DockerWorld) => Promise<void>): Promise<void> {
    const suffix = '-fresh'
    const name = this.#options.world.slice(0, maxWorldNameLength - suffix.length) + suffix
    const temporary = { name, doing: `a healthy period for world ${this.#options.world}`, interrupted: this.signal }
    return withTemporaryWorld(temporary, async (manager) => use(await manager.ready(topology)))
  }

  /** The hash of the files, variables and images from which the started world's containers were created. */
  async #readFingerprint(): Promise<string | undefined> {
    const wan = this.engine.docker.getContainer(await this.#world!.id(wanTarget))
    return (await readDataState(wan))?.fingerprint ?? (await wan.inspect()).Config.Labels[fingerprintLabel]
  }

  /** Whether the started world has a snapshot, and no data that a user may want to keep. */
  async #canRestore(): Promise<boolean> {
    const world = this.#world!
    const state = await readDataState(this.engine.docker.getContainer(await world.id(wanTarget)))
    return state?.snapshot !== undefined && !(await readMarks(world)).isKept
  }

  /** Null if the world does not exist or is unreachable. */
  async #inWorld<Result>(read: (world: DockerWorld) => Promise<Result>): Promise<Result | null> {
    try {
      await using opened = this.#world === null ? await openWorldOn(this.engine.docker, this.#options.world) : null
      return await read(opened ?? this.#world!)
    } catch {
      return null
    }
  }

  /** False if the world does not exist or is unreachable. */
  async isDueForReset(): Promise<boolean> {
    return (await this.#inWorld(isDueForReset)) === true
  }

  /** @throws EnvironmentError if the world may contain a user's data */
  recreate(why: string, topology: Topology): Promise<DockerWorld> {
    return this.#discardData(topology, { whyDiscard: why, mustRecreate: true })
  }

  /** Restores the snapshot if possible. @throws EnvironmentError if the world may contain a user's data */
  async #discardData(topology: Topology, options: StartOptions): Promise<DockerWorld> {
    const { world: name, recreate, restore } = this.#options
    this.#mayDelete ||= await this.isDueForReset()
    const mayAsk = this.#prepared === undefined && (recreate ?? restore) === true
    if (!this.#mayDelete && !mayAsk)
      throw new EnvironmentError(
        `the existing world ${name} cannot be used (${options.whyDiscard}); try ${firedrill} fault heal --world ${name}, or recreate it: ${recreateCommand(name, topology)}`,
      )
    await this.disconnect()
    return this.start(topology, options)
  }

  /** Returns a callback that confirms removing the world, or null if removal is not allowed. */
  #removalConfirmation(): ((consequence: string) => Promise<boolean>) | null {
    const { recreate, restore, yes, world: name, interrupted: signal } = this.#options
    if (this.#mayDelete) return () => Promise.resolve(true)
    if ((recreate ?? restore) !== true) return null
    const action = recreate ? 'recreated' : 'restored'
    if (yes === true) return () => Promise.resolve(true)
    if (!canPrompt())
      return (consequence) =>
        Promise.reject(
          new EnvironmentError(
            `world ${name} was not ${action}, because this ${consequence}; confirm on a terminal or pass --yes`,
          ),
        )
    return (consequence) =>
      promptYesNo(`${recreate ? 'Recreate' : 'Restore'} world ${name}? This ${consequence}.`, signal)
  }

  async disconnect(): Promise<void> {
    const world = this.#world
    this.#world = null
    await world?.[Symbol.asyncDispose]()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await using _lock = this.lock
    await this.disconnect()
  }
}

interface TemporaryWorld {
  readonly name: string
  readonly doing: string
  readonly interrupted: AbortSignal
  /** Set if the command generated the name. An existing world of that name is then left over from a killed attempt. */
  readonly isOwnName?: true
}

/** The world is removed however `use` ends. @throws EnvironmentError if the name is taken */
export async function withTemporaryWorld(
  { name, doing, interrupted, isOwnName }: TemporaryWorld,
  use: (manager: WorldManager) => Promise<void>,
): Promise<void> {
  await using manager = await WorldManager.open({ world: name, doing, interrupted, isTemporary: true })
  const { engine, lock } = manager
  if (isOwnName !== true && (await listWorlds(engine.docker)).includes(name))
    throw new EnvironmentError(
      `world ${name} already exists, but this command creates its own; choose another name with --world, or run ${firedrill} down --world ${name}`,
    )
  try {
    await use(manager)
  } finally {
    await manager.disconnect()
    await lock.claim()
    await removeWorld(engine.docker, name)
  }
}

/**
 * Starts the dashboard; a failure is only a warning. The URL contains an access token, so it is printed only on a
 * terminal and never into a log.
 */
export async function announceDashboard(world: string, wanted: boolean): Promise<void> {
  if (!wanted) return
  try {
    const address = await ensureDashboard(world, hostConfig().environment)
    printNotice(
      `dashboard: ${process.stderr.isTTY ? address : `to get its URL, run ${firedrill} status --dashboard --world ${world}`}`,
    )
  } catch (error) {
    printNotice(`could not start the dashboard: ${(error as Error).message}`)
  }
}
