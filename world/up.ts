// Brings a world up: images, addresses, compose, readiness. What it has started goes again if it fails or is interrupted.
import { randomUUID } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type Dockerode from 'dockerode'
import { worldName } from '#protocol/names.ts'
import type { Topology } from '#protocol/topology.ts'
import type { HostConfig } from '#runtime/config.ts'
import { messageOf } from '#runtime/message-of.ts'
import { forgetDeadReservations, freeRange, sitePrefixes, takeRange, whyNoRange } from './docker/address-range.ts'
import { stateFolder } from './host/checkout.ts'
import { lastLines } from './host/child-process.ts'
import { bringCompose, type Compose, composeUp, freeProjectName, writeComposeFiles } from './docker/compose.ts'
import { publishOn } from './docker/docker-endpoint.ts'
import type { Engine } from './docker/docker-engine.ts'
import { type DockerWorld, openWorldOn } from './docker/docker-world.ts'
import { outputOf } from './docker/docker-output.ts'
import type { WorldLock } from './holds/busy-lock.ts'
import { removeWorld } from './down.ts'
import { EnvironmentError } from './host/environment-error.ts'
import { machineNeeds, missingImages } from './examination.ts'
import { type Course, courseFor, type ExistingWorld, deletes, notReady } from './existing.ts'
import { imageId } from './images/base.ts'
import { type BuiltImages, buildImages } from './images/build-images.ts'
import { lookAtExisting } from './look-at-existing.ts'
import { type Note, showSteps } from './host/progress.ts'
import { reachWan } from './reach-wan.ts'
import { DecisionNeeded, untilReadyAgain } from './ready-again.ts'
import { hasStandbySize } from './view/sizes.ts'
import { untilReady } from './view/readiness.ts'
import type { Target } from './running-world.ts'
import { worldVariables } from './topology-environment.ts'
import { noteMade, noteMaking } from './unfinished.ts'
import { startWan } from './wan-start.ts'
import { listContainers, parseTarget, targetName } from './docker/world-containers.ts'

const lookIntervalMs = 2000
/** Docker may still be at work on what compose asked for before it was interrupted. */
const interruptedSettleMs = 2000

export interface UpOptions {
  readonly engine: Engine
  readonly config: HostConfig
  readonly world: string
  readonly topology: Topology
  readonly say: (line: string) => void
  readonly signal: AbortSignal
  /** Held by the caller; it is on the world that is returned then. */
  readonly lock: WorldLock
  /** Asked with what goes whether a world of this name may go; null: nobody has said that it may. */
  readonly mayGo: ((what: string) => Promise<boolean>) | null
  /** Starts the guard of a world that was there. Where a pattern has a standby size, the world may be waiting for it. */
  readonly guard?: () => Promise<void>
}

export interface BroughtUp {
  readonly world: DockerWorld
  /** It was made now: what is in it is of whoever has asked for it. */
  readonly made: boolean
}

/**
 * The world, ready. One that is up with this topology and these images is used, its dead and paused containers brought back; its
 * primary may be in another region than home. One that is otherwise, or has faults, is not touched unless `mayGo` is set or nobody
 * has written to it.
 * @throws EnvironmentError; nothing that was started is left running then, unless somebody else has it
 */
export async function bringUp(options: UpOptions): Promise<BroughtUp> {
  const { engine, config, world, topology, say, lock, signal } = options
  const named = worldName.safeParse(world)
  if (!named.success)
    throw new EnvironmentError(`${named.error.issues[0]?.message ?? 'no world name'}, saw ${JSON.stringify(world)}`)
  // Known before images are built for minutes, and before a world goes for a new one that can't be.
  let compose: Compose | null = null
  if ((await listContainers(engine.docker, world)).length === 0) {
    await refuseUnfit(engine, topology)
    compose = await bringCompose(config, say)
  }
  const images = await buildImages(engine, config, topology, signal)
  const existing = await lookAtExisting(engine.docker, world, topology, images)
  const course = courseFor(existing, options.mayGo !== null)
  if (course.does === 'refuse') throw new EnvironmentError(`world ${world} is left as it is: ${course.why}`)
  if (course.does !== 'make') return { world: await bringBack(options, images, existing), made: false }
  compose ??= await bringCompose(config, say)
  if (course.instead !== null) {
    if ((await options.mayGo?.(deletes(existing))) === false)
      throw new EnvironmentError(`world ${world} is left as it is: recreating it was not confirmed`)
    const noRange = await whyNoRange(engine.docker, config.networkBase, topology, world)
    if (noRange !== null) throw new EnvironmentError(`world ${world} is left as it is: ${noRange}; ${freeRange}`)
    await refuseUnfit(engine, topology)
    say(`world ${world} is recreated: ${course.instead}`)
  }
  signal.throwIfAborted()
  await lock.claim()
  await removeWorld(engine.docker, world)
  try {
    return { world: await start(options, images, compose), made: true }
  } catch (error) {
    await removeFailed(options)
    if (options.signal.aborted)
      throw new EnvironmentError(`interrupted; nothing of world ${world} is left`, { cause: error })
    throw error
  }
}

/** @throws EnvironmentError with all that a new world would lack, before anything is built or started */
async function refuseUnfit(engine: Engine, topology: Topology): Promise<void> {
  const hasImages = (await missingImages(engine)).length === 0
  const lacking = machineNeeds(engine, topology, hasImages).filter(({ verdict }) => verdict === 'problem')
  if (lacking.length > 0) throw new EnvironmentError(lacking.map(({ what, mend }) => `${what}; ${mend}`).join('; '))
  await refuseMissingApp(engine.docker, topology)
}

async function refuseMissingApp(docker: Dockerode, { app }: Topology): Promise<void> {
  if (app !== null && (await imageId(docker, app)) === null)
    throw new EnvironmentError(
      `expected the image ${app} of your app, saw none; build it: docker build --tag ${app} FOLDER`,
    )
}

/** What `bringUp` would do, as one sentence; it says nothing of our images, which are built first. @throws EnvironmentError without the app's */
export async function planUp(docker: Dockerode, world: string, topology: Topology, mayGo: boolean): Promise<string> {
  const existing = await lookAtExisting(docker, world, topology, null)
  const course = courseFor(existing, mayGo)
  if (course.does === 'make') await refuseMissingApp(docker, topology)
  return `world ${world} ${planWords(course, existing)}`
}

function planWords(course: Course, { containers, volumes }: ExistingWorld): string {
  if (course.does === 'use') return 'is up: it would be used, its primary role moved home if it is elsewhere'
  if (course.does === 'refuse') return `would be left as it is: ${course.why}`
  if (course.does === 'mend') return `would be mended: ${mendWords(course).join(', ')}`
  if (course.instead === null) return 'is not there: it would be made'
  return `would be recreated: ${course.instead}; removed: ${containers} containers, ${volumes} volumes`
}

function mendWords({ thaw, start }: Extract<Course, { does: 'mend' }>): readonly string[] {
  return [...thaw.map((each) => `${each} thawed`), ...start.map((each) => `${each} started`)]
}

/**
 * Starts and thaws what does not run, the WAN first: only then can the ledger be read.
 * @throws EnvironmentError if it has faults, or is not ready in time; it is left as it is then
 */
async function bringBack(options: UpOptions, images: BuiltImages, found: ExistingWorld): Promise<DockerWorld> {
  const { engine, world: name, topology, say, lock, signal } = options
  const { docker } = engine
  const isUnheld = !lock.isHeld
  // Without its WAN nobody could hold it.
  if (isUnheld) await lock.claim()
  const woken = await startWan(docker, name)
  if (isUnheld) await lock.attach()
  const existing = woken === null ? found : await lookAtExisting(docker, name, topology, images)
  const course = courseFor(existing, false)
  if (course.does === 'refuse') throw new EnvironmentError(`world ${name} is left as it is: ${course.why}`)
  const world = await openWorldOn(docker, name)
  try {
    if (course.does === 'mend') {
      const targets = (names: readonly string[]): readonly Target[] =>
        names.flatMap((each) => parseTarget(world.topology, each) ?? [])
      await world.unpause(targets(course.thaw))
      await world.start(targets(course.start), 'normal')
    }
    const mended = [...(woken === null ? [] : [woken]), ...(course.does === 'mend' ? mendWords(course) : [])]
    say(mended.length === 0 ? `world ${name} is up already` : `world ${name} is mended: ${mended.join(', ')}`)
    if (hasStandbySize(world.topology)) await options.guard?.()
    await untilReadyAgain(world, AbortSignal.any([signal, lock.lost]))
    return world
  } catch (error) {
    await world[Symbol.asyncDispose]()
    signal.throwIfAborted()
    const reason = messageOf(error)
    const helps = error instanceof DecisionNeeded ? reason : notReady(existing, reason)
    throw new EnvironmentError(`world ${name} is left as it is: ${helps}`, { cause: error })
  }
}

/** @throws EnvironmentError if the world is somebody else's by now: what there is of it is his */
async function removeFailed({ engine, world, lock, say, signal }: UpOptions): Promise<void> {
  try {
    await lock.claim()
  } catch (error) {
    throw new EnvironmentError(`world ${world} did not come up, and is left as it is: ${(error as Error).message}`, {
      cause: error,
    })
  }
  if (!signal.aborted) await keepLogs(engine.docker, world, say)
  await removeWorld(engine.docker, world, signal.aborted ? interruptedSettleMs : 0)
}

async function start(options: UpOptions, images: BuiltImages, compose: Compose): Promise<DockerWorld> {
  const { engine, config, world, topology } = options
  await forgetDeadReservations()
  const { range, hold } = await takeRange(engine.docker, config.networkBase, topology)
  await using _hold = hold
  const made = randomUUID()
  const variables = worldVariables({
    world,
    made,
    topology,
    prefixes: sitePrefixes(topology, range),
    tag: images.tag,
    port: config.port,
    publishOn: publishOn(engine.endpoint),
  })
  const files = await writeComposeFiles(world, topology, variables)
  await noteMaking(world, made)

  let running: DockerWorld | undefined
  await showSteps([
    {
      title: `containers of world ${world} (${compose.command.join(' ')} ${compose.version})`,
      work: async (note) => {
        const project = await freeProjectName(engine.docker, world)
        const given = { compose, engine, config, world, files, project, onLine: note }
        // The WAN first: a port in use, and one that is not reached, are known before all others are started.
        await composeUp({ ...given, services: ['wan'], signal: options.signal })
        running = await openWorldOn(engine.docker, world)
        await reachWan(running, options.signal)
        await options.lock.attach()
        await composeUp({ ...given, signal: AbortSignal.any([options.signal, options.lock.lost]) })
      },
    },
    {
      title: 'everything is ready',
      work: async (note) => {
        if (running === undefined) return
        const signal = AbortSignal.any([options.signal, options.lock.lost])
        await waitUntilReady(running, signal, note)
        await noteMade(world)
      },
    },
  ])
  if (running === undefined) throw new Error('compose ended without a world')
  return running
}

/** Fails at once if a container has ended, since nothing starts it again. */
async function waitUntilReady(world: DockerWorld, interrupted: AbortSignal, note: Note): Promise<void> {
  const stop = new AbortController()
  const signal = AbortSignal.any([interrupted, stop.signal])
  const ready = untilReady(world, { isNew: true, signal, note })
  try {
    const ended = await Promise.race([ready, untilOneEnds(world, signal)])
    if (typeof ended === 'string') throw new Error(ended)
  } catch (error) {
    throw new EnvironmentError(`world ${world.name}: ${messageOf(error)}`, { cause: error })
  } finally {
    stop.abort()
  }
}

/** Resolves with what has ended and its last words, or, at `signal`, with nothing. */
async function untilOneEnds(world: DockerWorld, signal: AbortSignal): Promise<string | undefined> {
  while (!signal.aborted) {
    const ended = await describeEnded(world)
    if (ended !== null && !signal.aborted) return ended
    await new Promise((resolve) => setTimeout(resolve, lookIntervalMs))
  }
  return undefined
}

/** The first container that has ended and its last words, or null. */
async function describeEnded(world: DockerWorld): Promise<string | null> {
  const ended = (await world.containers()).find(({ state }) => state === 'exited' || state === 'dead')
  if (ended === undefined) return null
  const words = lastLines(await outputOf(world.docker.getContainer(ended.id), 20), 1)
  return `${targetName(ended)} has ended: ${words.slice(0, 300)}`
}

/** The last words of a world that did not come up. */
async function keepLogs(docker: Dockerode, world: string, say: (line: string) => void): Promise<void> {
  const folder = join(stateFolder, 'failed-up', world)
  await mkdir(folder, { recursive: true })
  const containers = await listContainers(docker, world)
  await Promise.all(
    containers.map(async (each) => {
      await writeFile(join(folder, `${targetName(each)}.log`), await outputOf(docker.getContainer(each.id), 2000))
    }),
  )
  if (containers.length > 0) say(`the containers' logs are in ${folder}`)
}
