// Brings a world back to its state after the setup, and keeps its testbed: the WAN, networks, pods and load clients.
import { isDeepStrictEqual } from 'node:util'
import type Dockerode from 'dockerode'
import { noOverrides } from '#schema/steering/commands.ts'
import { diskKeeper } from '#schema/topology/disks.ts'
import { includesTarget, type Service, type Target, targetName, wanTarget } from '#schema/topology/service.ts'
import { serviceLabel } from '#schema/world/labels.ts'
import { composeKey, type WorldAllocation } from '#schema/world/compose-file.ts'
import { settleAllOrThrow } from '#util/all-done.ts'
import { EditNeeded, EnvironmentError, messageOf } from '#util/errors.ts'
import { parseJson } from '#util/parse-json.ts'
import { decodeSecrets, redactVariable } from '#util/stored-secrets.ts'
import type { ResetSupport } from '../deployment.ts'
import { type Compose, saveComposeFile } from '../docker/compose.ts'
import { ignoreStatus } from '../docker/docker-client.ts'
import { readContainerFile } from '../docker/docker-files.ts'
import type { DockerWorld } from '../docker/docker-world.ts'
import { openWorldOn } from '../docker/open-world.ts'
import { fingerprintLabel, prefixesLabel, tagLabel, worldComposeFile } from '../docker/testbed.ts'
import { containersOf, creationIdLabel, projectLabel, worldFilter } from '../docker/world-containers.ts'
import type { ExistingWorld } from '../existing.ts'
import { findTestbedDifference } from '../inspect-existing.ts'
import { type ProgressCallback, showStep } from '../host/progress.ts'
import type { WorldInputs } from '../prepare.ts'
import { readyTitle, waitForWorld } from '../ready.ts'
import { dormantServicesOf, listServices } from '../registry.ts'
import { startStack } from '../start-stack.ts'
import { convergeOverrides } from '../steering/traffic.ts'
import { prepareHosts } from '../swarm/compose-hosts.ts'
import { parseVariables } from '../topology-environment.ts'
import { markCreationFinished, markCreationStarted } from '../unfinished.ts'
import type { UpOptions } from '../up-options.ts'
import {
  changedFile,
  type DataState,
  keepFile,
  markChanged,
  readDataState,
  readMarks,
  setupFile,
  setupProgress,
  type Snapshot,
  writeDataState,
} from './data-state.ts'
import { planReset, type ResetPlan } from './plan-reset.ts'
import { removeSnapshot, SnapshotStore } from './snapshot-store.ts'

/** Whether a service runs one of the user's images. */
const isOfStack = ({ kind, image }: Service): boolean => kind === 'stack' && image === undefined
/** A dormant job is included, because it must again be one that has never run. */
const isInSnapshot = (service: Service): boolean =>
  isOfStack(service) || (service.kind === 'job' && !!service.isDormant)
const isPod = ({ kind }: Service): boolean => kind === 'pod'
/** Whether a reset replaces this container, so that it may be missing. */
const isReplaceable = (service: Service): boolean => isOfStack(service) || ['job', 'disks'].includes(service.kind)

interface Parts {
  readonly options: UpOptions
  readonly inputs: WorldInputs
  readonly compose: Compose
  readonly world: DockerWorld
  readonly wan: Dockerode.ContainerInspectInfo
  readonly state: DataState
}

export class WorldReset {
  readonly #parts: Parts
  readonly #support: ResetSupport
  readonly #store: SnapshotStore
  readonly #signal: AbortSignal
  readonly #services: readonly Service[]
  #world: DockerWorld
  #state: DataState

  private constructor(parts: Parts) {
    const { options, inputs, world, wan, state } = parts
    this.#parts = parts
    this.#support = inputs.stack.reset!
    this.#store = new SnapshotStore(world.docker, world.name, wan)
    this.#signal = AbortSignal.any([options.signal, options.lock.lost])
    this.#services = listServices(world.topology)
    this.#world = world
    this.#state = state
  }

  /** Null if the world can only be recreated. */
  static async of(parts: Omit<Parts, 'wan' | 'state'>): Promise<WorldReset | null> {
    const { world, inputs } = parts
    if (inputs.stack.reset === undefined) return null
    const wan = world.docker.getContainer(await world.id(wanTarget))
    const [facts, state] = await Promise.all([wan.inspect(), readDataState(wan)])
    return state && new WorldReset({ ...parts, wan: facts, state })
  }

  /**
   * The current world object, which the caller must dispose of. A reset may replace the one that was passed to `of`.
   */
  get world(): DockerWorld {
    return this.#world
  }

  async plan({ faults, absent, paused }: ExistingWorld): Promise<ResetPlan> {
    const { options, inputs, wan } = this.#parts
    const replaceable = this.#services.filter(isReplaceable).map(targetName)
    const isIntact = faults?.length === 0 && paused.length === 0 && absent.every((name) => replaceable.includes(name))
    if (!isIntact || findTestbedDifference(wan, options.topology, inputs) !== null) return { does: 'recreate' }
    const { fingerprint } = inputs.stack
    return planReset({ support: this.#support, fingerprint, state: this.#state, nowMs: await this.#nowMs() })
  }

  /** Discards the data, and waits until the world is ready. @throws EditNeeded, EnvironmentError */
  async run(plan: Exclude<ResetPlan, { does: 'recreate' }>): Promise<void> {
    // If this process is killed, the next drill must repeat the reset.
    await this.#world.exec(wanTarget, ['sh', '-c', `touch ${changedFile} && rm -f ${keepFile}`])
    if (plan.does === 'set-up') return this.#setUp(plan.why)
    const startedMs = performance.now()
    try {
      await this.#restore(plan.snapshot)
    } catch (error) {
      this.#signal.throwIfAborted()
      if (error instanceof EditNeeded) throw error
      return this.#setUp(`its snapshot could not be restored (${this.#summarize(error)})`)
    }
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1)
    this.#parts.options.say(`restored world ${this.#world.name} from its snapshot in ${seconds} s`)
  }

  /**
   * Takes a snapshot of a ready world, if it lacks one and has only the data of its setup. The stack is shut down
   * first, because a store may save its data only at shutdown, and would otherwise need a crash recovery after each
   * restore. The same containers are then started again, which shows whether the stack works without what it had in
   * memory, and gives the first drill the same world as later ones.
   */
  async ensureSnapshot(): Promise<void> {
    if (!this.#isSnapshotDue) return
    const setup = (await readContainerFile(this.#wan, setupFile)) ?? ''
    if (!(await this.#hasOnlySetupData(setup))) {
      if (await this.#support.lacksStandby?.(this.#world)) await this.#waitUntilReady({ withoutStandby: false })
      return
    }
    const failure = await this.#takeSnapshot(setup).catch((error: unknown) => {
      this.#signal.throwIfAborted()
      return `the stack did not work after it (${this.#summarize(error)})`
    })
    if (failure === null) return
    await this.#update({ snapshotFailure: failure })
    await this.#setUp(`it cannot have a snapshot, because ${failure}`)
  }

  get #isSnapshotDue(): boolean {
    const { steps, obstacle } = this.#support
    const isPossible = (obstacle ?? this.#state.snapshotFailure) === undefined
    const isCurrent = isDeepStrictEqual(this.#state.snapshot?.steps, steps)
    return this.#parts.options.wantsSnapshot === true && isPossible && !isCurrent
  }

  async #hasOnlySetupData(setup: string): Promise<boolean> {
    const [{ isChanged, isKept }, containers] = await Promise.all([readMarks(this.#world), this.#world.containers()])
    // A step that has since been edited or removed may have left data.
    const hasExactSetup = isDeepStrictEqual(setupProgress.parse(parseJson(setup) ?? {}).steps, this.#support.steps)
    const dormant = dormantServicesOf(this.#world.topology)
    const hasDormantRun = containers.some((facts) => facts.state !== 'created' && includesTarget(dormant, facts))
    return !isChanged && !isKept && hasExactSetup && !hasDormantRun
  }

  /** Returns the reason why the snapshot would lose data, or null on success. */
  async #takeSnapshot(setup: string): Promise<string | null> {
    const world = this.#world
    const writers = new Set(this.#state.snapshot?.writers)
    const hasWrittenData = async (target: Target): Promise<boolean> => {
      const name = targetName(target)
      if (!writers.has(name) && (await this.#store.hasWrittenData(await world.id(target)))) writers.add(name)
      return writers.has(name)
    }
    const title = 'Take a snapshot of the data after the setup'
    const failure = await this.#step(title, async () => {
      await markChanged(world)
      await this.#update({ isIncomplete: true, snapshot: undefined })
      // The clients' connections could delay the shutdown of a store.
      await world.kill(this.#services.filter(({ kind }) => kind === 'client'))
      const lost = await this.#support.stop(world, hasWrittenData)
      if (lost !== null) return lost
      await this.#update({ snapshot: { ...(await this.#save()), setup, writers: [...writers] } })
      return null
    })
    if (failure !== null) return failure
    await this.#step(`Start world ${world.name} again`, async (note) => {
      await this.#tearDown([])
      await this.#start(note)
    })
    await this.#waitUntilReady({ isFromSnapshot: true })
    return null
  }

  async #save(): Promise<Omit<Snapshot, 'setup' | 'writers'>> {
    const ids = await Promise.all(this.#services.filter(isInSnapshot).map((service) => this.#world.id(service)))
    const files = await this.#store.save(ids)
    return { ...files, takenMs: await this.#nowMs(), steps: [...this.#support.steps] }
  }

  async #restore(snapshot: Snapshot): Promise<void> {
    const world = this.#world
    await this.#step(`Restore the snapshot of world ${world.name}`, async (note) => {
      await this.#tearDown(this.#services.filter(isInSnapshot))
      if (world.topology.disks !== undefined) await world.disks.attach()
      const restoring = [this.#store.restore(snapshot), world.writeFile(wanTarget, setupFile, snapshot.setup)]
      await this.#start(note, settleAllOrThrow(restoring))
    })
    await this.#waitUntilReady({ isFromSnapshot: true })
  }

  /** @param restored the testbed starts meanwhile, and the stack afterwards */
  async #start(note: ProgressCallback, restored?: Promise<unknown>): Promise<void> {
    const world = this.#world
    // The listing tells the world object the IDs of the new containers.
    const beforeStack = Promise.resolve(restored).then(() => world.containers())
    await settleAllOrThrow([beforeStack, this.#support.start(world, { signal: this.#signal, note, beforeStack })])
    await this.#complete()
  }

  async #setUp(why: string): Promise<void> {
    const { options, inputs, compose, wan } = this.#parts
    const { name, docker, topology } = this.#world
    const startedMs = performance.now()
    options.say(`setting up world ${name} again: ${why}`)
    await this.#step(`Start world ${name}`, async (note) => {
      await this.#update({ isIncomplete: true, snapshot: undefined })
      await this.#tearDown(this.#services.filter(isReplaceable), this.#services.filter(isPod))
      await removeSnapshot(docker, name)
      const { Volumes } = await docker.listVolumes({ filters: { ...worldFilter(name), dangling: ['true'] } })
      await Promise.all((Volumes ?? []).map(({ Name }) => docker.getVolume(Name).remove()))
      await Promise.all([this.#store.clearCopies(), this.#world.writeFile(wanTarget, setupFile, '')])
      // Keep the original fingerprint in the labels, because Compose would recreate a network or a volume whose labels
      // change.
      const stack = { ...inputs.stack, fingerprint: wan.Config.Labels[fingerprintLabel] ?? '' }
      await saveComposeFile(name, worldComposeFile(options.topology, stack, this.#allocation, options.config.port))
      await markCreationStarted(name, this.#allocation.creationId)
      // Open the world again, because the old object has cached the former containers and disks.
      await this.#world[Symbol.asyncDispose]()
      this.#world = await openWorldOn(docker, name)
      const project = wan.Config.Labels[projectLabel]!
      const composeUp = await prepareHosts(topology, { ...options, compose, project, onLine: () => {} })
      await startStack(this.#world, inputs.stack, { composeUp, signal: this.#signal, note })
      await this.#complete()
    })
    await this.#waitUntilReady({ startedMs })
    await markCreationFinished(name)
    const tookMs = performance.now() - startedMs
    options.say(`started world ${name} in ${Math.round(tookMs / 1000)} s`)
  }

  /**
   * Removes the given containers, and kills the load clients to clear their connections and sessions. The other pods
   * keep running, because Docker takes about a second to stop and start each.
   */
  async #tearDown(removed: readonly Service[], stoppedPods: readonly Service[] = []): Promise<void> {
    const world = this.#world
    if (this.#state.isIncomplete !== true) await this.#update({ isIncomplete: true })
    const containers = (await world.containers()).filter((facts) => includesTarget(removed, facts))
    const remove = ({ id }: Readonly<{ id: string }>) =>
      world.docker.getContainer(id).remove({ force: true, v: true }).catch(ignoreStatus(404))
    const { keepers = [], others = [] } = Object.groupBy(containers, ({ service }) =>
      service === diskKeeper.service ? 'keepers' : 'others',
    )
    const testbed = this.#services.filter((service) => !isReplaceable(service))
    const moved = await this.#findMovedPods()
    // Docker miscounts a network's endpoints when several of them end at once (see `removeWorld`).
    const killPods = async (): Promise<void> => {
      for (const pod of new Set([...stoppedPods, ...moved.keys()])) await world.kill([pod])
    }
    await settleAllOrThrow([
      ...[...others, ...(await this.#findLeftTools())].map(remove),
      killPods(),
      world.kill(testbed.filter((service) => !isPod(service))),
    ])
    const { inputs, wan } = this.#parts
    const known = decodeSecrets(parseVariables(wan.Config.Env)[redactVariable], null)
    await settleAllOrThrow([
      ...keepers.map(remove),
      Array.fromAsync(moved, ([pod, originals]) => world.replaceAddresses(pod, originals)),
      world.wan.forgetState(),
      world.wan.closeHungConnections(),
      world.wan.forgetThirdPartyLookups(),
      world.storeSecrets(inputs.stack.secrets.filter((secret) => !known.includes(secret))),
    ])
  }

  /**
   * Finds the temporary containers of a killed command that have the stack's data mounted. They may still write to it,
   * and Docker would keep their volumes.
   */
  async #findLeftTools(): Promise<readonly Readonly<{ id: string }>[]> {
    const all = await containersOf(this.#world.docker, this.#world.name)
    return all
      .filter(({ Labels }) => !Labels[serviceLabel])
      .filter(({ Mounts }) => Mounts.some(({ Type, RW }) => Type === 'volume' || RW))
      .map(({ Id }) => ({ id: Id }))
  }

  /** A service keeps its new addresses after `new-address` is healed. Returns the original of each, by pod. */
  async #findMovedPods(): Promise<ReadonlyMap<Service, Readonly<Record<string, string>>>> {
    const { services } = this.#parts.inputs.stack.composeFile({
      ...this.#allocation,
      prefixes: this.#allocation.prefixes.slice(0, -1),
    })
    const { alternates = {} } = await this.#world.wan.readSharedNetwork()
    const pods = this.#services.filter(isPod).map(async (pod) => {
      const networks = services[composeKey(pod)]!['networks'] as Record<string, { readonly ipv4_address: string }>
      const current = await this.#world.addressesOf(pod)
      const moves = Object.values(networks).flatMap(({ ipv4_address: original }) => {
        const alternate = alternates[original]
        return alternate !== undefined && current.includes(alternate) ? [[alternate, original] as const] : []
      })
      return moves.length === 0 ? [] : [[pod, Object.fromEntries(moves)] as const]
    })
    return new Map((await Promise.all(pods)).flat())
  }

  async #complete(): Promise<void> {
    // The steering agents store the traffic overrides in their containers, which a reset only restarts.
    const [problem] = (await convergeOverrides(this.#world, noOverrides)).left
    if (problem !== undefined) throw new EnvironmentError(problem)
    await this.#update({ isIncomplete: false, fingerprint: this.#parts.inputs.stack.fingerprint })
    await this.#world.exec(wanTarget, ['rm', '-f', changedFile])
  }

  #waitUntilReady({
    startedMs = performance.now(),
    withoutStandby = this.#isSnapshotDue,
    isFromSnapshot = false,
  }): Promise<void> {
    const { say, withoutWorkload } = this.#parts.options
    const options = {
      isNew: true,
      startedMs,
      signal: this.#signal,
      say,
      withoutWorkload,
      withoutStandby,
      isFromSnapshot,
    }
    return this.#step(readyTitle, (note) => waitForWorld(this.#world, { ...options, note }))
  }

  #step<Result>(title: string, work: (note: ProgressCallback) => Promise<Result>): Promise<Result> {
    this.#signal.throwIfAborted()
    return showStep(title, work, { redact: this.#world.redact })
  }

  async #nowMs(): Promise<number> {
    return (await this.#world.wan.readClocks()).wallMs
  }

  #summarize(error: unknown): string {
    return this.#world.redact(messageOf(error)).split('\n', 1)[0]!
  }

  async #update(change: Partial<DataState>): Promise<void> {
    this.#state = { ...this.#state, ...change }
    await writeDataState(this.#wan, this.#state)
  }

  get #wan(): Dockerode.Container {
    return this.#world.docker.getContainer(this.#parts.wan.Id)
  }

  get #allocation(): WorldAllocation {
    const { [creationIdLabel]: creationId, [tagLabel]: tag, [prefixesLabel]: prefixes } = this.#parts.wan.Config.Labels
    return { world: this.#world.name, creationId: creationId!, tag: tag!, prefixes: prefixes!.split(',') }
  }
}
