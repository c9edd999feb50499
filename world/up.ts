// Starts a world: builds images, reserves addresses, runs compose and waits for readiness. Cleans up on failure.
import { randomUUID } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type Dockerode from 'dockerode'
import { worldName } from '#protocol/names.ts'
import type { Topology } from '#protocol/topology.ts'
import type { HostConfig } from '#runtime/config.ts'
import { messageOf } from '#runtime/message-of.ts'
import {
  removeStaleReservations,
  freeRangeHint,
  sitePrefixes,
  reserveRange,
  checkAddressRange,
} from './docker/address-range.ts'
import { stateFolder } from './host/checkout.ts'
import { lastLines } from './host/child-process.ts'
import { ensureCompose, type Compose, composeUp, freeProjectName, writeComposeFiles } from './docker/compose.ts'
import { publishAddress } from './docker/docker-endpoint.ts'
import type { Engine } from './docker/docker-engine.ts'
import { type DockerWorld, openWorldOn } from './docker/docker-world.ts'
import { readContainerOutput } from './docker/docker-output.ts'
import type { WorldLock } from './locks/world-lock.ts'
import { removeWorld } from './down.ts'
import { EnvironmentError } from './host/environment-error.ts'
import { checkHostResources, missingImages } from './prerequisites.ts'
import { type StartupPlan, planStartup, type ExistingWorld, describeDeletion, describeNotReady } from './existing.ts'
import { imageId } from './images/base.ts'
import { type BuiltImages, buildImages } from './images/build-images.ts'
import { inspectExistingWorld } from './inspect-existing.ts'
import { type ProgressCallback, showSteps } from './host/progress.ts'
import { waitForWan } from './reach-wan.ts'
import { DecisionNeeded, waitUntilReadyAgain } from './ready-again.ts'
import { hasStandbySize } from './view/sizes.ts'
import { waitUntilWorldReady } from './view/readiness.ts'
import type { Target } from './running-world.ts'
import { worldVariables } from './topology-environment.ts'
import { markCreationFinished, markCreationStarted } from './unfinished.ts'
import { startWan } from './wan-start.ts'
import { listContainers, parseTarget, targetName } from './docker/world-containers.ts'

const pollIntervalMs = 2000
/** Docker may still be processing requests that compose sent before it was interrupted. */
const interruptedSettleMs = 2000

export interface UpOptions {
  readonly engine: Engine
  readonly config: HostConfig
  readonly world: string
  readonly topology: Topology
  readonly say: (line: string) => void
  readonly signal: AbortSignal
  /** The caller's lock. It also covers the returned world, even if that was recreated. */
  readonly lock: WorldLock
  /** Confirms deleting an existing world, given a description of the loss. Null if recreation was not requested. */
  readonly confirmDelete: ((loss: string) => Promise<boolean>) | null
  /** Starts an existing world's watchdog. The world may be waiting for it to carry out a provisioning request. */
  readonly startWatchdog?: () => Promise<void>
}

export interface UpResult {
  readonly world: DockerWorld
  /** True if this call created the world, so that it contains only the caller's data. */
  readonly created: boolean
}

/**
 * Returns a ready world. An existing world with the same topology and images is reused and its containers are resumed;
 * its primary may be outside the home region. Any other is replaced only if `confirmDelete` agrees, or if it has
 * neither data nor faults.
 * @throws EnvironmentError after removing the partly created world, unless another command has locked it
 */
export async function bringUp(options: UpOptions): Promise<UpResult> {
  const { engine, config, world, topology, say, lock, signal } = options
  const named = worldName.safeParse(world)
  if (!named.success)
    throw new EnvironmentError(`${named.error.issues[0]?.message ?? 'no world name'}, found ${JSON.stringify(world)}`)
  // Check prerequisites before spending minutes on building images.
  let compose: Compose | null = null
  if ((await listContainers(engine.docker, world)).length === 0) {
    await requirePrerequisites(engine, topology)
    compose = await ensureCompose(config, say)
  }
  const images = await buildImages(engine, config, topology, signal)
  const existing = await inspectExistingWorld(engine.docker, world, topology, images)
  const plan = planStartup(existing, options.confirmDelete !== null)
  if (plan.does === 'refuse') throw new EnvironmentError(`world ${world} was left unchanged: ${plan.why}`)
  if (plan.does !== 'create') return { world: await resumeWorld(options, images, existing), created: false }
  compose ??= await ensureCompose(config, say)
  if (plan.instead !== null) {
    if ((await options.confirmDelete?.(describeDeletion(existing))) === false)
      throw new EnvironmentError(`world ${world} was left unchanged: recreating it was not confirmed`)
    const noRange = await checkAddressRange(engine.docker, config.networkBase, topology, world)
    if (noRange !== null) throw new EnvironmentError(`world ${world} was left unchanged: ${noRange}; ${freeRangeHint}`)
    await requirePrerequisites(engine, topology)
    say(`recreating world ${world}: ${plan.instead}`)
  }
  signal.throwIfAborted()
  await lock.claim()
  await removeWorld(engine.docker, world)
  try {
    return { world: await start(options, images, compose), created: true }
  } catch (error) {
    await removeFailed(options)
    if (options.signal.aborted) throw new EnvironmentError(`interrupted; world ${world} was removed`, { cause: error })
    throw error
  }
}

/** @throws EnvironmentError listing the unmet prerequisites for a new world */
async function requirePrerequisites(engine: Engine, topology: Topology): Promise<void> {
  const hasImages = (await missingImages(engine)).length === 0
  const problems = checkHostResources(engine, topology, hasImages).filter(({ verdict }) => verdict === 'problem')
  if (problems.length > 0) throw new EnvironmentError(problems.map(({ what, fix }) => `${what}; ${fix}`).join('; '))
  await refuseMissingApp(engine.docker, topology)
}

async function refuseMissingApp(docker: Dockerode, { app }: Topology): Promise<void> {
  if (app !== null && (await imageId(docker, app)) === null)
    throw new EnvironmentError(`the app image ${app} does not exist; build it: docker build --tag ${app} FOLDER`)
}

/** Describes what `bringUp` would do, without comparing images. @throws EnvironmentError if the app image is missing */
export async function planUp(
  docker: Dockerode,
  world: string,
  topology: Topology,
  mayDelete: boolean,
): Promise<string> {
  const existing = await inspectExistingWorld(docker, world, topology, null)
  const plan = planStartup(existing, mayDelete)
  if (plan.does === 'create') await refuseMissingApp(docker, topology)
  return `world ${world} ${describePlan(plan, existing)}`
}

function describePlan(plan: StartupPlan, { containers, volumes }: ExistingWorld): string {
  if (plan.does === 'use') return 'is running and would be reused, with a failback if needed'
  if (plan.does === 'refuse') return `would be left unchanged: ${plan.why}`
  if (plan.does === 'repair') return `would be repaired: ${describeRepairs(plan).join(', ')}`
  if (plan.instead === null) return 'does not exist and would be created'
  return `would be recreated: ${plan.instead}; removed: ${containers} containers, ${volumes} volumes`
}

function describeRepairs({ thaw, start }: Extract<StartupPlan, { does: 'repair' }>): readonly string[] {
  return [...thaw.map((each) => `${each} unpaused`), ...start.map((each) => `${each} started`)]
}

/**
 * Resumes stopped and paused containers, starting with the WAN so that the ledger can be read.
 * @throws EnvironmentError if the world has faults or is not ready in time; it is not removed
 */
async function resumeWorld(options: UpOptions, images: BuiltImages, found: ExistingWorld): Promise<DockerWorld> {
  const { engine, world: name, topology, say, lock, signal } = options
  const { docker } = engine
  const isUnheld = !lock.isHeld
  // The WAN lock is unavailable while the WAN is down, so use the creation lock.
  if (isUnheld) await lock.claim()
  const woken = await startWan(docker, name)
  if (isUnheld) await lock.attach()
  const existing = woken === null ? found : await inspectExistingWorld(docker, name, topology, images)
  const plan = planStartup(existing, false)
  if (plan.does === 'refuse') throw new EnvironmentError(`world ${name} was left unchanged: ${plan.why}`)
  const world = await openWorldOn(docker, name)
  try {
    if (plan.does === 'repair') {
      const targets = (names: readonly string[]): readonly Target[] =>
        names.flatMap((each) => parseTarget(world.topology, each) ?? [])
      await world.unpause(targets(plan.thaw))
      await world.start(targets(plan.start), 'normal')
    }
    const repairs = [...(woken === null ? [] : [woken]), ...(plan.does === 'repair' ? describeRepairs(plan) : [])]
    say(repairs.length === 0 ? `world ${name} is already running` : `world ${name} was repaired: ${repairs.join(', ')}`)
    if (hasStandbySize(world.topology)) await options.startWatchdog?.()
    await waitUntilReadyAgain(world, AbortSignal.any([signal, lock.lost]))
    return world
  } catch (error) {
    await world[Symbol.asyncDispose]()
    signal.throwIfAborted()
    const reason = messageOf(error)
    const helps = error instanceof DecisionNeeded ? reason : describeNotReady(existing, reason)
    throw new EnvironmentError(`world ${name} was left unchanged: ${helps}`, { cause: error })
  }
}

/** @throws EnvironmentError, without removing anything, if another command has locked the world */
async function removeFailed({ engine, world, lock, say, signal }: UpOptions): Promise<void> {
  try {
    await lock.claim()
  } catch (error) {
    throw new EnvironmentError(`world ${world} failed to start and was not removed: ${(error as Error).message}`, {
      cause: error,
    })
  }
  if (!signal.aborted) await keepLogs(engine.docker, world, say)
  await removeWorld(engine.docker, world, signal.aborted ? interruptedSettleMs : 0)
}

async function start(options: UpOptions, images: BuiltImages, compose: Compose): Promise<DockerWorld> {
  const { engine, config, world, topology } = options
  await removeStaleReservations()
  const { range, hold } = await reserveRange(engine.docker, config.networkBase, topology)
  await using _hold = hold
  const creationId = randomUUID()
  const variables = worldVariables({
    world,
    made: creationId,
    topology,
    prefixes: sitePrefixes(topology, range),
    tag: images.tag,
    port: config.port,
    publishOn: publishAddress(engine.endpoint),
  })
  const files = await writeComposeFiles(world, topology, variables)
  await markCreationStarted(world, creationId)

  let running: DockerWorld | undefined
  await showSteps([
    {
      title: `start the containers of world ${world} (${compose.command.join(' ')} ${compose.version})`,
      work: async (note) => {
        const project = await freeProjectName(engine.docker, world)
        const composeOptions = { compose, engine, config, world, files, project, onLine: note }
        // Start the WAN first, to detect a busy or unreachable port before starting the rest.
        await composeUp({ ...composeOptions, services: ['wan'], signal: options.signal })
        running = await openWorldOn(engine.docker, world)
        await waitForWan(running, options.signal)
        await options.lock.attach()
        await composeUp({ ...composeOptions, signal: AbortSignal.any([options.signal, options.lock.lost]) })
      },
    },
    {
      title: 'wait until the world is ready',
      work: async (note) => {
        if (running === undefined) return
        const signal = AbortSignal.any([options.signal, options.lock.lost])
        await waitUntilReady(running, signal, note)
        await markCreationFinished(world)
      },
    },
  ])
  if (running === undefined) throw new Error('compose ended without a world')
  return running
}

/** Fails immediately if a container exits, because containers are not restarted. */
async function waitUntilReady(world: DockerWorld, interrupted: AbortSignal, note: ProgressCallback): Promise<void> {
  const stop = new AbortController()
  const signal = AbortSignal.any([interrupted, stop.signal])
  const ready = waitUntilWorldReady(world, { isNew: true, signal, note })
  try {
    const ended = await Promise.race([ready, untilOneEnds(world, signal)])
    if (typeof ended === 'string') throw new Error(ended)
  } catch (error) {
    throw new EnvironmentError(`world ${world.name}: ${messageOf(error)}`, { cause: error })
  } finally {
    stop.abort()
  }
}

/** Resolves with a description of the first container that exits, or with undefined when `signal` aborts. */
async function untilOneEnds(world: DockerWorld, signal: AbortSignal): Promise<string | undefined> {
  while (!signal.aborted) {
    const ended = await describeEnded(world)
    if (ended !== null && !signal.aborted) return ended
    await new Promise((resolve) => setTimeout(resolve, pollIntervalMs))
  }
  return undefined
}

/** Returns the name and last log line of an exited container, or null. */
async function describeEnded(world: DockerWorld): Promise<string | null> {
  const ended = (await world.containers()).find(({ state }) => state === 'exited' || state === 'dead')
  if (ended === undefined) return null
  const lastLine = lastLines(await readContainerOutput(world.docker.getContainer(ended.id), 20), 1)
  return `${targetName(ended)} exited: ${lastLine.slice(0, 300)}`
}

/** Saves the container logs of a world that failed to start. */
async function keepLogs(docker: Dockerode, world: string, log: (line: string) => void): Promise<void> {
  const folder = join(stateFolder, 'failed-up', world)
  await mkdir(folder, { recursive: true })
  const containers = await listContainers(docker, world)
  await Promise.all(
    containers.map(async (each) => {
      await writeFile(
        join(folder, `${targetName(each)}.log`),
        await readContainerOutput(docker.getContainer(each.id), 2000),
      )
    }),
  )
  if (containers.length > 0) log(`the containers' logs are in ${folder}`)
}
