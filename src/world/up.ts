// Starts a world: builds images, reserves addresses, runs compose and waits for readiness. Cleans up on failure.
import { randomUUID } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type Dockerode from 'dockerode'
import { remoteHostsOf } from '#schema/topology/hosts.ts'
import { worldName } from '#schema/names.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { EditNeeded, EnvironmentError, messageOf } from '#util/errors.ts'
import { type Target, targetName, wanTarget } from '#schema/topology/service.ts'
import { type Redact, redactor } from '#util/secrets.ts'
import { topologyDifferences } from '#schema/topology/topology-difference.ts'
import {
  checkAddressRange,
  freeRangeHint,
  removeStaleReservations,
  requireFreeSubnets,
  reservePrefixes,
} from './docker/address-range.ts'
import { firedrill, stateFolder } from './host/checkout.ts'
import { type Compose, freeProjectName, saveComposeFile } from './docker/compose.ts'
import type { Engine } from './docker/docker-engine.ts'
import type { DockerWorld } from './docker/docker-world.ts'
import { openWorldOn } from './docker/open-world.ts'
import { readContainerOutput } from './docker/docker-output.ts'
import { interruptedSettleMs, removeWorld } from './down.ts'
import { checkHostResources, missingImages } from './prerequisites.ts'
import { withIssuedSecrets } from './redact.ts'
import {
  DecisionNeeded,
  describeDeletion,
  describeNotReady,
  type ExistingWorld,
  planStartup,
  type StartupPlan,
} from './existing.ts'
import { inspectExistingWorld } from './inspect-existing.ts'
import { type ProgressCallback, showStep } from './host/progress.ts'
import { waitForWan } from './reach-wan.ts'
import { markCreationFinished, markCreationStarted } from './unfinished.ts'
import { startWan } from './wan-start.ts'
import { containerHandle, listContainers, parseTarget, readInventory, worldFilter } from './docker/world-containers.ts'
import { prepareHosts } from './swarm/compose-hosts.ts'
import { allEngines, dockerAt, requireReachable } from './remote-hosts/host-client.ts'
import { requireHosts } from './remote-hosts/host-status.ts'
import { placeWorld } from './remote-hosts/placement.ts'
import { worldComposeFile } from './docker/testbed.ts'
import { precheck, type Prepared, prepareInputs, type WorldInputs } from './prepare.ts'
import { readyTitle, waitForWorld } from './ready.ts'
import { writeDataState } from './reset/data-state.ts'
import { WorldReset } from './reset/world-reset.ts'
import { startStack } from './start-stack.ts'
import type { UpOptions } from './up-options.ts'

export interface UpResult {
  readonly world: DockerWorld
  /** True if this call created or reset the world, so that it contains only the caller's data. */
  readonly created: boolean
  readonly prepared: Prepared
}

/**
 * Returns a ready world. An existing world with the same topology and images is reused and its containers are resumed;
 * its primary may be outside the home region. Any other is reset or replaced only if `confirmDelete` agrees, or if it has
 * neither data nor faults.
 * @throws EnvironmentError after removing the partly created world, unless another command has locked it
 * @throws EditNeeded, in which case the world is kept
 */
export async function bringUp(options: UpOptions): Promise<UpResult> {
  const { engine, config, world, say, signal } = options
  const named = worldName.safeParse(world)
  if (!named.success)
    throw new EnvironmentError(`${named.error.issues[0]?.message ?? 'no world name'}, found ${JSON.stringify(world)}`)
  const { containers, topology: actual } = await readInventory(engine.docker, world)
  const mayReuse =
    options.confirmDelete === null && actual && topologyDifferences(options.topology, actual).length === 0
  if (mayReuse) requireReachable(containers)
  const topology = mayReuse && actual.swarm ? { ...options.topology, swarm: actual.swarm } : await placeWorld(options)
  // Check prerequisites before spending minutes on building images.
  if (containers.length === 0) await requirePrerequisites(engine, topology)
  const { compose, ...inputs } = options.prepared ?? (await prepareInputs(topology, { engine, config, signal }, say))
  try {
    return { ...(await createOrResume({ ...options, topology }, inputs, compose)), prepared: { ...inputs, compose } }
  } catch (error) {
    const message = redactor(inputs.stack.secrets)(messageOf(error))
    // The original error is not attached, because it contains a password.
    if (message === messageOf(error)) throw error
    throw error instanceof EditNeeded ? new EditNeeded(message) : new EnvironmentError(message)
  }
}

async function createOrResume(
  options: UpOptions,
  inputs: WorldInputs,
  compose: Compose,
): Promise<Omit<UpResult, 'prepared'>> {
  const { engine, config, world, topology, say, lock, signal } = options
  const existing = await inspectExistingWorld(engine.docker, world, topology, inputs)
  const plan = planStartup(existing, options.confirmDelete !== null)
  if (plan.does === 'refuse') throw new EnvironmentError(`world ${world} was left unchanged: ${plan.why}`)
  const withSnapshot = async (ready: DockerWorld): Promise<DockerWorld> => {
    const reset = options.wantsSnapshot ? await WorldReset.of({ options, inputs, compose, world: ready }) : null
    return reset === null ? ready : finishReset(reset)
  }
  if (plan.does !== 'create')
    return { world: await withSnapshot(await resumeWorld(options, inputs, existing)), created: false }
  for (const docker of allEngines(engine.docker, topology)) await requireFreeSubnets(docker, inputs.stack, world)
  if (plan.instead !== null) {
    if ((await options.confirmDelete?.(describeDeletion(existing))) === false)
      throw new EnvironmentError(`world ${world} was left unchanged: discarding its data was not confirmed`)
    const reset = options.mustRecreate ? null : await tryReset(options, inputs, compose, existing)
    if (reset !== null) return { world: reset, created: true }
    const noRange = await checkAddressRange(engine.docker, config.networkBase, inputs.stack.networkCount, world)
    if (noRange !== null) throw new EnvironmentError(`world ${world} was left unchanged: ${noRange}; ${freeRangeHint}`)
    await requirePrerequisites(engine, topology)
    say(`recreating world ${world}: ${options.whyDiscard ?? plan.instead}`)
  }
  signal.throwIfAborted()
  await lock.claim()
  await removeWorld(engine.docker, world)
  const created = await removingOnFailure(options, inputs, async () =>
    withSnapshot(await start(options, inputs, compose)),
  )
  return { world: created, created: true }
}

/** Removes the world if the work fails, unless the user only has to edit a file. */
async function removingOnFailure(
  options: UpOptions,
  inputs: WorldInputs,
  work: () => Promise<DockerWorld>,
): Promise<DockerWorld> {
  const { world, signal } = options
  try {
    return await work()
  } catch (error) {
    if (error instanceof EditNeeded && !signal.aborted) throw error
    await removeFailed(options, redactor(inputs.stack.secrets)).catch((cause: unknown) => {
      throw new EnvironmentError(`${messageOf(error)}\n${messageOf(cause)}`, { cause })
    })
    if (signal.aborted) throw new EnvironmentError(`interrupted; world ${world} was removed`, { cause: error })
    throw error
  }
}

/** Discards the data of a world whose testbed can stay. Returns null, without any change, if it must be recreated. */
async function tryReset(
  options: UpOptions,
  inputs: WorldInputs,
  compose: Compose,
  existing: ExistingWorld,
): Promise<DockerWorld | null> {
  if (inputs.stack.reset === undefined || existing.faults === null || !options.lock.isHeld) return null
  const world = await openWorldOn(options.engine.docker, options.world)
  const reset = await WorldReset.of({ options, inputs, compose, world })
  const plan = await reset?.plan(existing)
  if (reset === null || plan === undefined || plan.does === 'recreate') {
    await world[Symbol.asyncDispose]()
    return null
  }
  options.signal.throwIfAborted()
  // An error is ignored here, because the caller reports it later, when it awaits the watchdog's start.
  void options.startWatchdog?.().catch(() => {})
  return removingOnFailure(options, inputs, () => finishReset(reset, () => reset.run(plan)))
}

async function finishReset(reset: WorldReset, work?: () => Promise<void>): Promise<DockerWorld> {
  try {
    await work?.()
    await reset.ensureSnapshot()
    return reset.world
  } catch (error) {
    await reset.world[Symbol.asyncDispose]()
    throw error
  }
}

/** @throws EnvironmentError listing the unmet prerequisites for a new world */
async function requirePrerequisites(engine: Engine, topology: Topology): Promise<void> {
  const hasImages = (await missingImages(engine, topology)).length === 0
  const problems = checkHostResources(engine, topology, hasImages).filter(({ verdict }) => verdict === 'problem')
  if (problems.length > 0) throw new EnvironmentError(problems.map(({ what, fix }) => `${what}; ${fix}`).join('; '))
  await precheck(topology, engine.docker)
}

function describeRepairs({ thaw, start }: Extract<StartupPlan, { does: 'repair' }>): readonly string[] {
  return [...thaw.map((name) => `${name} unpaused`), ...start.map((name) => `${name} started`)]
}

/**
 * Resumes stopped and paused containers, starting with the WAN so that the ledger can be read.
 * @throws EnvironmentError if the world has faults or is not ready in time; it is not removed
 */
async function resumeWorld(options: UpOptions, inputs: WorldInputs, found: ExistingWorld): Promise<DockerWorld> {
  const { engine, world: name, topology, say, lock, signal } = options
  const { docker } = engine
  const isUnheld = !lock.isHeld
  // The WAN lock is unavailable while the WAN is down, so use the creation lock.
  if (isUnheld) await lock.claim()
  const woken = await startWan(docker, name)
  if (isUnheld) await lock.attach()
  const existing = woken === null ? found : await inspectExistingWorld(docker, name, topology, inputs)
  const plan = planStartup(existing, false)
  if (plan.does === 'refuse') throw new EnvironmentError(`world ${name} was left unchanged: ${plan.why}`)
  const world = await openWorldOn(docker, name)
  try {
    if (plan.does === 'repair') {
      const targets = (names: readonly string[]): readonly Target[] =>
        names.flatMap((containerName) => parseTarget(world.topology, containerName) ?? [])
      await world.unpause(targets(plan.thaw))
      await world.start(targets(plan.start), 'normal')
    }
    const repairs = [...(woken === null ? [] : [woken]), ...(plan.does === 'repair' ? describeRepairs(plan) : [])]
    say(repairs.length === 0 ? `world ${name} is already running` : `world ${name} was repaired: ${repairs.join(', ')}`)
    await options.startWatchdog?.()
    await requireHosts(world, signal)
    const waiting = {
      isNew: false,
      signal: AbortSignal.any([signal, lock.lost]),
      say,
      withoutWorkload: options.withoutWorkload,
    }
    await showStep(readyTitle, (note) => waitForWorld(world, { ...waiting, note }), { redact: world.redact })
    await markCreationFinished(name)
    return world
  } catch (error) {
    await world[Symbol.asyncDispose]()
    signal.throwIfAborted()
    if (error instanceof EditNeeded) throw error
    const reason = messageOf(error)
    const helps = error instanceof DecisionNeeded ? reason : describeNotReady(existing, reason)
    throw new EnvironmentError(`world ${name} was left unchanged: ${helps}`, { cause: error })
  }
}

/** @throws EnvironmentError, without removing anything, if another command has locked the world */
async function removeFailed({ engine, world, topology, lock, say, signal }: UpOptions, redact: Redact): Promise<void> {
  try {
    await lock.claim()
  } catch (error) {
    throw new EnvironmentError(`world ${world} failed to start and was not removed: ${(error as Error).message}`, {
      cause: error,
    })
  }
  if (!signal.aborted)
    await withIssuedSecrets(redact, engine.docker, world, topology)
      .then((redactAll) => keepLogs(engine.docker, world, redactAll, say))
      .catch((error: unknown) => say(`could not save the containers' logs: ${messageOf(error)}`))
  await removeWorld(engine.docker, world, signal.aborted ? interruptedSettleMs : 0)
}

async function start(options: UpOptions, { images, stack }: WorldInputs, compose: Compose): Promise<DockerWorld> {
  const { engine, config, world, topology, lock } = options
  for (const { name } of remoteHostsOf(topology))
    if ((await dockerAt(engine.docker, name).listVolumes({ filters: worldFilter(world) })).Volumes?.length > 0)
      throw new EnvironmentError(
        `host ${name} already has a world named ${world}; choose another name with --world, or remove it: DOCKER_CONTEXT=${name} ${firedrill} down --world ${world}`,
      )
  await removeStaleReservations()
  const { prefixes, hold } = await reservePrefixes(allEngines(engine.docker, topology), config.networkBase, stack)
  await using _hold = hold
  const allocation = { world, creationId: randomUUID(), prefixes, tag: images.tag }
  await saveComposeFile(world, worldComposeFile(topology, stack, allocation, config.port))
  await markCreationStarted(world, allocation.creationId)
  const project = await freeProjectName(allEngines(engine.docker, topology), world)
  const composeUp = await prepareHosts(topology, { ...options, compose, project, onLine: () => {} })

  const allowsSnapshot = stack.reset !== undefined && stack.reset.obstacle === undefined
  let running: DockerWorld | undefined
  const startContainers = async (note: ProgressCallback): Promise<void> => {
    // Start the WAN first, to detect a busy or unreachable port before starting the rest.
    await composeUp({ onLine: note, services: ['wan'] })
    running = await openWorldOn(engine.docker, world)
    await waitForWan(running, options.signal)
    await lock.attach()
    if (stack.reset !== undefined) {
      const state = { fingerprint: stack.fingerprint, testbed: stack.reset.testbed }
      await writeDataState(engine.docker.getContainer(await running.id(wanTarget)), state)
    }
    await startStack(running, stack, { composeUp, signal: AbortSignal.any([options.signal, lock.lost]), note })
    options.onContainersStarted?.()
  }
  const waitUntilReady = async (note: ProgressCallback): Promise<void> => {
    const signal = AbortSignal.any([options.signal, lock.lost])
    try {
      if (running)
        await waitForWorld(running, {
          isNew: true,
          startedMs,
          signal,
          note,
          say: options.say,
          withoutWorkload: options.withoutWorkload,
          withoutStandby: options.wantsSnapshot === true && allowsSnapshot,
        })
    } catch (error) {
      await running?.[Symbol.asyncDispose]()
      if (error instanceof EditNeeded) throw error
      throw new EnvironmentError(`world ${world}: ${messageOf(error)}`, { cause: error })
    }
    await markCreationFinished(world)
  }
  const startedMs = performance.now()
  const redact = redactor(stack.secrets)
  await showStep(`Start world ${world}`, startContainers, { redact })
  await showStep(readyTitle, waitUntilReady, { redact })
  options.say(`started world ${world} in ${Math.round((performance.now() - startedMs) / 1000)} s`)
  if (running === undefined) throw new Error('compose ended without a world')
  return running
}

/** Saves the container logs of a world that failed to start. */
async function keepLogs(docker: Dockerode, world: string, redact: Redact, log: (line: string) => void): Promise<void> {
  const folder = join(stateFolder, 'failed-up', world)
  await mkdir(folder, { recursive: true })
  const containers = (await listContainers(docker, world)).filter(({ state }) => state !== 'unreachable')
  await Promise.all(
    containers.map(async (container) => {
      await writeFile(
        join(folder, `${targetName(container)}.log`),
        redact(await readContainerOutput(containerHandle(docker, container), 2000)),
      )
    }),
  )
  if (containers.length > 0) log(`the containers' logs are in ${folder}`)
}
