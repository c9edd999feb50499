// Builds the standby of a generated second region, and makes the planned moves between the regions. A failover is a list
// of ordinary steps instead (recovery-plan.ts).
import type { StopMoment } from '#extensions/observer.ts'
import type { CommandListener, OperatorCommand } from '#extensions/stack.ts'
import { convergeOverrides } from '#world/steering/traffic.ts'
import { keepStopped, liftFence } from '#world/fence.ts'
import { backlogReply } from '#schema/load/effect.ts'
import { comparisonPhase, type StandbyFailure } from '../evidence.ts'
import type { CommandStep } from '#schema/record/timeline.ts'
import { regionA, regionB, type SecondRegion } from '../topology.ts'
import type { Region } from '#schema/topology/sites.ts'
import { formatList } from '#schema/values.ts'
import { settleAllOrThrow } from '#util/all-done.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { throwIfInterrupted, waitUntil } from '#util/wait.ts'
import type { Definition } from '#compose/load/definition.ts'
import type { ComposeWorld } from '#compose/health.ts'
import { StartFailed, startStopped } from '#compose/start/start-order.ts'
import { dataSetName } from '#compose/load/steering.ts'
import type { Instance } from '#compose/topology.ts'
import { runIn } from '#compose/run-in.ts'
import { copierOf, dumpFolder, pointWriterAt, writerOf } from '../generation/generate.ts'
import { listPlaces } from '../backup/places.ts'
import { writeDumpSteps } from '../backup/default-steps.ts'
import { FileCopies } from './copies.ts'
import { appsIn, namesOf, otherRegion, servesBothRegions } from './instances.ts'
import { instanceIn, ReplicatedStore } from './replicas.ts'
import { readStandbyFailure } from '../standby/observer.ts'
import {
  findOutages,
  readPrimaryRegion,
  readServingRegions,
  readStandbyState,
  writeCaughtUpRegion,
  writeStandbyState,
} from './state.ts'

/** The time for workers to finish their jobs before a planned move, with and without a way to count them. */
const drainMs = { counted: 30_000, uncounted: 2000 }

export class RegionOperator {
  readonly #world: ComposeWorld
  readonly #definition: Definition
  readonly #plan: SecondRegion
  readonly #listener: CommandListener
  readonly #signal: AbortSignal
  readonly #stores: readonly ReplicatedStore[]
  readonly #copies: FileCopies

  constructor(world: ComposeWorld, definition: Definition, listener: CommandListener) {
    this.#world = world
    this.#definition = definition
    this.#plan = world.topology.secondRegion!
    this.#listener = listener
    this.#signal = listener.signal ?? new AbortController().signal
    this.#stores = this.#plan.replicated.map((name) => new ReplicatedStore(world, definition, name, this.#signal))
    this.#copies = new FileCopies(world, definition, this.#signal)
  }

  /**
   * Gives the world its standby, unless it has one. If the app does not start there, the world is usable without it, so that a
   * drill can report that.
   * @param appStarted the files are copied only after this has resolved, because the app may have to create them
   * @throws EnvironmentError
   */
  async createStandby(appStarted?: Promise<unknown>): Promise<StandbyFailure | undefined> {
    const state = await readStandbyState(this.#world)
    if (state.hasStandby || (await readPrimaryRegion(this.#world)) !== regionA) return state.standbyFailure
    try {
      await this.makeStandby(appStarted)
      return undefined
    } catch (error) {
      if (!(error instanceof StartFailed)) throw error
      const standbyFailure = await readStandbyFailure(this.#world, error.instance, error.message)
      await writeStandbyState(this.#world, { hasStandby: true, standbyFailure })
      await this.#stop([...appsIn(this.#world.topology, regionB), ...this.#jobsIn(regionB)], 0)
      return standbyFailure
    }
  }

  /** Executes a switchover or a failback. @throws EnvironmentError if it is refused, or one of its steps fails */
  async execute({ kind, to: stated, isLastMove }: OperatorCommand): Promise<void> {
    const from = await readPrimaryRegion(this.#world)
    const to = stated ?? regionA
    if (to === from) throw new EnvironmentError(`region ${to} is already the primary`)
    const [fault] = await findOutages(this.#world)
    if (fault !== undefined) throw new EnvironmentError(`a ${kind} needs both regions. Heal the fault ${fault} first`)
    await this.#listener.onSend?.(dataSetName, to)
    await this.#switchOver(from, to)
    // Unless it runs the app, a standby serves only the next move. The next drill builds it if it is missing.
    const isStandbyUnused = isLastMove === true && !this.#hasStandbyApps
    if (to === regionA && !isStandbyUnused) await this.makeStandby()
    this.#listener.report(`region ${to} is the primary`)
  }

  get #hasStandbyApps(): boolean {
    return this.#plan.pattern === 'active-passive' || this.#plan.pattern === 'one-writer'
  }

  async #switchOver(from: Region, to: Region): Promise<void> {
    const { hasStandby } = await readStandbyState(this.#world)
    const hasReplicas = hasStandby && from === regionA && this.#plan.pattern !== 'backup'
    if (!hasReplicas) await this.rebuild(from, to)
    await this.stopApp()
    await this.#compareData(to, 'stopped', `Take a manifest of region ${from}`)
    await this.catchUp(from, to)
    await this.#compareData(to, 'current', `Check that the data of region ${from} stands still`)
    await writeStandbyState(this.#world, { hasStandby: false })
    if (this.#stores.length > 0) {
      await this.stopStores(from)
      await this.#promote(to)
    }
    await this.#compareData(to, 'promoted', `Compare the data of region ${to}`)
    await this.serveFrom(to)
  }

  /** Replaces the data of region `to`, which then follows the other region. */
  async rebuild(from: Region, to: Region): Promise<void> {
    await writeCaughtUpRegion(this.#world, null)
    await this.#stop(this.#instancesIn(to).filter((instance) => !servesBothRegions(this.#world.topology, instance)))
    await this.#createReplicas(from, to)
  }

  async stopApp(): Promise<void> {
    const serving = await readServingRegions(this.#world)
    await this.#step('drain', `Stop the app in region ${formatList(serving)}`, () => this.#stopApps(serving))
  }

  async catchUp(from: Region, to: Region): Promise<void> {
    await this.#step('catch-up', `Wait until region ${to} has every write and file`, async () => {
      await settleAllOrThrow([
        ...this.#stores.map((store) => store.catchUp(from, to)),
        this.#copies.copy(from, to, 'finish'),
      ])
      await writeCaughtUpRegion(this.#world, to)
    })
  }

  async stopStores(region: Region): Promise<void> {
    const stores = this.#storesIn(region)
    await this.#step('fence', `Stop ${formatList(namesOf(stores))}`, () => this.#stop(stores))
  }

  /** Region a is always rebuilt from a snapshot, so only a move to region b tests the transfers. */
  async #compareData(to: Region, moment: StopMoment, title: string): Promise<void> {
    const { compareData } = this.#listener
    if (compareData !== undefined && to === regionB) await this.#step(comparisonPhase, title, () => compareData(moment))
  }

  /** Brings region b into the state of the pattern. None of the user's services runs there. */
  async makeStandby(appStarted?: Promise<unknown>): Promise<void> {
    const { pattern } = this.#plan
    if (pattern === 'backup')
      await settleAllOrThrow([this.#startCopying(regionA, regionB, appStarted), this.#prepareBackups()])
    else await this.#createReplicas(regionA, regionB, appStarted)
    await appStarted
    await writeStandbyState(this.#world, { hasStandby: true })
    if (!this.#hasStandbyApps) return
    if (pattern === 'one-writer') await this.#pointWritersAt(regionA)
    await this.#startApps(regionB, { mustStayUp: true })
    // Catching up fails if the app has written to a replica, as an administrator of MariaDB can.
    if (pattern === 'active-passive') for (const store of this.#stores) await store.catchUp(regionA, regionB)
    if (pattern !== 'one-writer') return
    await this.#moveTraffic([], `Send the users near region ${regionB} to it`)
  }

  /** Also starts copying the files, because a replica may need one of them, such as a key, when it starts. */
  async #createReplicas(from: Region, to: Region, appStarted?: Promise<unknown>): Promise<void> {
    const copying = this.#startCopying(from, to, appStarted)
    if (this.#stores.length === 0) return copying
    const title = `Make ${formatList(namesOf(this.#storesIn(to)))} a replica, from a snapshot of region ${from}`
    const replicating = this.#step('replication', title, async () => {
      await settleAllOrThrow(this.#stores.map((store) => store.createReplica(from, to, copying)))
      // Release the servers only after their data has been replaced, so that no heal can start them earlier.
      await liftFence(this.#world, this.#storesIn(to))
    })
    await settleAllOrThrow([copying, replicating])
  }

  /** Opens the places for backups to every user, and makes the first dumps, with which a person can practice the plan. */
  async #prepareBackups(): Promise<void> {
    await this.#step('replication', `Prepare region ${regionB} for a restore`, async () => {
      const own = listPlaces(this.#definition).filter(({ path }) => path === dumpFolder || path === this.#plan.backups)
      await settleAllOrThrow(own.map(({ owner, path }) => this.#world.shareFolder(owner, path)))
      await settleAllOrThrow(this.#stores.map((store) => store.prepareRestore()))
      for (const { exec } of writeDumpSteps(this.#plan))
        await runIn(this.#world, instanceIn(this.#world, regionA, exec.in), ['sh', '-c', exec.command])
    })
  }

  async #promote(region: Region): Promise<void> {
    await this.#step(
      'promotion',
      `Apply the received log, and promote ${formatList(namesOf(this.#storesIn(region)))}`,
      () => settleAllOrThrow(this.#stores.map((store) => store.promote(region))),
    )
    await this.#listener.promoted?.(this.#storesIn(region)[0]!.service, region)
    if (this.#plan.pattern === 'one-writer' && region === regionB) await this.#pointWritersAt(region)
  }

  async #pointWritersAt(region: Region): Promise<void> {
    const title = `Point the name ${formatList(this.#plan.replicated)} in region ${regionB} at the primary in region ${region}`
    await this.#step('writer endpoint', title, async () => {
      for (const store of this.#stores) {
        const writers = this.#named([writerOf(store.name)])
        await this.#launch(writers)
        await runIn(this.#world, writers[0]!, ['sh', '-c', pointWriterAt(store.hostIn(region))])
      }
    })
  }

  /** Serves the users from this region, even if its app does not start, because that is a result of the drill. */
  async serveFrom(region: Region): Promise<void> {
    await this.#startApps(region).catch((error: unknown) => {
      throwIfInterrupted(this.#signal)
      this.#listener.report(messageOf(error))
    })
    // Steering prefers the nearest region, which is region a for all users of a standby pattern.
    const isDrainNeeded = region === regionB || this.#plan.pattern === 'one-writer'
    await this.#moveTraffic(isDrainNeeded ? [otherRegion(region)] : [], `Send all users to region ${region}`)
    await writeCaughtUpRegion(this.#world, null)
  }

  async #startApps(region: Region, { mustStayUp = false } = {}): Promise<void> {
    const instances = [...this.#jobsIn(region), ...appsIn(this.#world.topology, region)]
    const names = namesOf(appsIn(this.#world.topology, region))
    await this.#step('app start', `Start ${formatList(names)}`, async () => {
      await liftFence(this.#world, instances)
      const note = (text: string): void => this.#listener.report(text)
      const options = { signal: this.#signal, note, withinMs: this.#world.topology.defaults.within.steady, mustStayUp }
      await startStopped(this.#world, this.#definition, instances, options)
    })
  }

  async #moveTraffic(drained: readonly Region[], title: string): Promise<void> {
    await this.#step('traffic', title, async () => {
      const [problem] = (await convergeOverrides(this.#world, { shifts: {}, drained: [...drained] })).left
      if (problem !== undefined) throw new EnvironmentError(problem)
    })
  }

  /** Stops the service that receives the requests, then the workers, and last the stores that have no replica. */
  async #stopApps(serving: readonly Region[]): Promise<void> {
    const { entryPoints, apps = [] } = this.#world.topology
    const running = serving
      .flatMap((region) => appsIn(this.#world.topology, region))
      .filter((instance) => !servesBothRegions(this.#world.topology, instance))
    const entries = serving.map((region) => entryPoints!.hosts[region])
    const {
      front = [],
      workers = [],
      rest = [],
    } = Object.groupBy(running, ({ service, networkOwner }) => {
      if (entries.includes(networkOwner)) return 'front'
      return apps.includes(service) ? 'workers' : 'rest'
    })
    await this.#stop(front)
    if (workers.length > 0) await this.#waitForJobs(serving)
    await this.#stop(workers)
    await this.#stop(rest)
  }

  async #waitForJobs(serving: readonly Region[]): Promise<void> {
    const call = { method: 'GET', path: '/backlog', reply: backlogReply, timeoutMs: drainMs.counted } as const
    const poll = async (): Promise<readonly string[]> => {
      const replies = serving.map((region) => this.#world.gateway.control(`client.${region}`, call))
      return (await Promise.all(replies)).flatMap(({ jobs }) => (jobs ? [`${jobs} jobs are queued`] : []))
    }
    await this.#world.sleep(drainMs.uncounted)
    if (this.#world.topology.effect !== undefined) await waitUntil(poll, drainMs.counted, this.#signal)
  }

  async #startCopying(from: Region, to: Region, appStarted?: Promise<unknown>): Promise<void> {
    const { copies } = this.#plan
    if (copies.length === 0) return
    for (const store of this.#stores) await store.checkCopies(from)
    await this.#step(
      'replication',
      `Copy ${formatList(copies.map(({ service, path }) => `${service}:${path}`))} to region ${to}`,
      async () => {
        await this.#launch([...this.#copies.copiersIn(from), ...this.#copies.copiersIn(to)])
        await appStarted
        for (const [index, { service, path }] of copies.entries()) {
          const { exitCode } = await this.#world.exec(instanceIn(this.#world, from, copierOf(service)), [
            'test',
            '-e',
            path,
          ])
          if (exitCode === 0) continue
          const message = `${service} has no ${path}. Correct the path, or create it in "setup".`
          throw new EnvironmentError(
            this.#definition.file.describe({ path: ['second-region', 'copy', index], message }),
          )
        }
        await this.#copies.copy(from, to, 'follow')
      },
    )
  }

  #instancesIn(region: Region): readonly Instance[] {
    return this.#world.topology.instances.filter(({ site }) => site === region)
  }

  #storesIn(region: Region): readonly Instance[] {
    return this.#stores.map((store) => store.instanceIn(region))
  }

  #jobsIn(region: Region): readonly Instance[] {
    return this.#world.topology.instances.filter(({ role, runsWith }) => role === 'job' && runsWith === region)
  }

  #named(names: readonly string[]): readonly Instance[] {
    return this.#world.topology.instances.filter(({ service }) => names.includes(service))
  }

  async #stop(instances: readonly Instance[], graceSeconds?: number): Promise<void> {
    await keepStopped(this.#world, instances)
    await this.#world.stop(instances, graceSeconds)
  }

  async #launch(instances: readonly Instance[]): Promise<void> {
    await liftFence(this.#world, instances)
    await settleAllOrThrow(instances.map((instance) => this.#world.launch(instance)))
  }

  async #step(phase: string, title: string, work: () => Promise<unknown>): Promise<void> {
    throwIfInterrupted(this.#signal)
    this.#listener.report(title)
    const step: CommandStep = { phase, title, fromNs: `${await this.#world.wan.clockNs()}` }
    try {
      await work()
    } catch (error) {
      step.failed = this.#world.redact(messageOf(error))
      throw error
    } finally {
      await this.#listener.stepEnded?.(step)
    }
  }
}
