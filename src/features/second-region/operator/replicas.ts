// Makes, verifies and promotes the replicas of one store, with the commands of its database.
import { databaseOf } from '#databases/registry.ts'
import {
  type Login,
  loginOf,
  replicaOptionsFile,
  type ReplicaServer,
  type Replication,
} from '#databases/replication.ts'
import { parseDatabaseUrl } from '#databases/url.ts'
import { regionA, regionB, twinOf } from '../topology.ts'
import type { Region } from '#schema/topology/sites.ts'
import { lastLines } from '#util/child-process.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import { waitUntil } from '#util/wait.ts'
import type { Definition } from '#compose/load/definition.ts'
import { type ComposeWorld, findContainer } from '#compose/health.ts'
import { runIn } from '#compose/run-in.ts'
import { findOwnPaths } from '#compose/state/store-mounts.ts'
import type { Instance } from '#compose/topology.ts'
import type { ReplicaRemnant } from '../evidence.ts'
import { homeNameOf } from '../generation/generate.ts'
import { refuseCopyOfData } from '../generation/refusals.ts'
import { nameIn } from './instances.ts'

const pollIntervalMs = 100
/** The promotion empties the options file as the container's user, who may not be root. */
const optionsFileMode = 0o666

/** The container that runs one of the user's services in a region. */
export function instanceIn({ topology }: ComposeWorld, region: Region, name: string): Instance {
  return topology.instances.find(({ service }) => service === nameIn(region, name))!
}

const errorsOf = (attempt: Promise<unknown>): Promise<readonly string[]> =>
  attempt.then(
    () => [],
    (error: unknown) => [messageOf(error)],
  )

export class ReplicatedStore {
  readonly name: string
  readonly #world: ComposeWorld
  readonly #definition: Definition
  readonly #signal: AbortSignal
  readonly #url: ReplicaServer['url']
  readonly #replication: Replication

  constructor(world: ComposeWorld, definition: Definition, name: string, signal: AbortSignal) {
    this.name = name
    this.#world = world
    this.#definition = definition
    this.#signal = signal
    this.#url = parseDatabaseUrl(definition.settings.dependencies[name]!.url!)
    this.#replication = databaseOf(this.#url.scheme).replication!
  }

  instanceIn(region: Region): Instance {
    return instanceIn(this.#world, region, this.name)
  }

  hostIn(region: Region): string {
    return region === regionA ? homeNameOf(this.name) : twinOf(this.name)
  }

  loginIn(region: Region): Login {
    return loginOf(this.#url, this.hostIn(region))
  }

  /** @throws UserError if the topology copies a path in which the running server keeps its own files */
  async checkCopies(region: Region): Promise<void> {
    if (!this.#world.topology.secondRegion!.copies.some(({ service }) => service === this.name)) return
    refuseCopyOfData(this.#definition, this.name, (await findOwnPaths(this.#serverIn(region)))!)
  }

  /**
   * Replaces the data of the stopped server in `to`, and proves that it is read-only and receives writes.
   * @param beforeStart the server starts only after this has resolved
   */
  async createReplica(from: Region, to: Region, beforeStart: Promise<unknown>): Promise<void> {
    const [source, replica] = [this.#serverIn(from), this.#serverIn(to)]
    await this.#replication.prepareSource(source)
    await this.#copyDataFolder(from, to)
    const options = this.#replication.options?.asReplica(source).join(' ')
    if (options !== undefined)
      await this.#world.writeFile(this.instanceIn(to), replicaOptionsFile, options, optionsFileMode)
    await beforeStart
    await this.#start(to)
    await this.#replication.follow(replica, source)
    await this.catchUp(from, to)
    if (!(await this.#replication.refusesWrites(replica)))
      throw new EnvironmentError(`${this.instanceIn(to).service} accepts writes, so it is no safe replica`)
    // Docker's own first check may be half a minute away.
    await this.#world.runHealthCheck(this.instanceIn(to))
  }

  /** Resolves once the replica has applied all that was written before this call. */
  async catchUp(from: Region, to: Region): Promise<void> {
    const position = await this.#replication.mark(this.#serverIn(from))
    await this.#waitFor(this.instanceIn(to), `receive the writes of ${this.instanceIn(from).service}`, async () =>
      (await this.#replication.hasApplied(this.#serverIn(to), position)) ? [] : ['it is behind'],
    )
  }

  /** Rejects until the server has started. */
  async ping(region: Region): Promise<void> {
    await this.#replication.ping(this.#serverIn(region))
  }

  refusesWrites(region: Region): Promise<boolean> {
    return this.#replication.refusesWrites(this.#serverIn(region))
  }

  async promote(region: Region): Promise<void> {
    await this.#serverIn(region).run(['sh', '-c', this.#replication.promotion(this.loginIn(region)).script])
  }

  /** @throws EnvironmentError if the server does not answer, which is no refusal of a write */
  async acceptsWrites(region: Region): Promise<boolean> {
    await this.ping(region)
    return !(await this.#replication.refusesWrites(this.#serverIn(region)))
  }

  /** Returns the traces of its former role that a promoted server still has. */
  async findRemnants(region: Region): Promise<readonly ReplicaRemnant[]> {
    const server = this.#serverIn(region)
    const link = (await this.#replication.readLink?.(server)) ?? 'none'
    const remnants: ReplicaRemnant[] = link === 'none' ? [] : [`${link}-link`]
    const readOptions = ['sh', '-c', '[ ! -e "$1" ] || cat "$1"', 'sh', replicaOptionsFile]
    if (this.#replication.options !== undefined && (await server.run(readOptions)) !== '') remnants.push('options')
    return remnants
  }

  async listUnloggedTables(region: Region): Promise<readonly string[]> {
    return (await this.#replication.listUnloggedTables?.(this.#serverIn(region))) ?? []
  }

  /** Deletes the data of region b, into which a failover loads a dump. */
  async prepareRestore(): Promise<void> {
    await this.#replication.dumps!.checkRights(this.#serverIn(regionA))
    const folder = await this.#replication.dataFolder!.find(this.#serverIn(regionA))
    await this.#runInStopped(this.instanceIn(regionB), '[ ! -d "$1" ] || find "$1" -mindepth 1 -delete', folder)
  }

  /** Copies the data folder. The copy is in the state that a crash would leave, from which every database recovers. */
  async #copyDataFolder(from: Region, to: Region): Promise<void> {
    const { dataFolder } = this.#replication
    if (dataFolder === undefined) return
    const folder = await dataFolder.find(this.#serverIn(from))
    await this.#world.snapshotFolder(this.instanceIn(from), this.instanceIn(to), folder)
    await this.#runInStopped(this.instanceIn(to), `cd "$1" && ${dataFolder.markAsReplica}`, folder)
  }

  async #runInStopped(instance: Instance, script: string, folder: string): Promise<void> {
    const withinMs = this.#definition.settings['ready-within']
    const { exitCode, stderr } = await this.#world.execInCopy(
      instance,
      ['sh', '-c', script, 'sh', folder],
      withinMs,
      this.#signal,
    )
    if (exitCode !== 0)
      throw new EnvironmentError(
        `the data folder of ${instance.service} could not be prepared: ${quoteOutput(lastLines(stderr, 3))}`,
      )
  }

  async #start(region: Region): Promise<void> {
    await this.#world.launch(this.instanceIn(region))
    await this.#waitFor(this.instanceIn(region), 'start', () => errorsOf(this.ping(region)))
  }

  /** Repeats `poll` until it returns no problem, or throws. */
  async #waitFor(instance: Instance, goal: string, poll: () => Promise<readonly string[]>): Promise<void> {
    const hasExited = async () => findContainer(await this.#world.containers(), instance)?.state !== 'running'
    const withinMs = this.#definition.settings['ready-within']
    const [problem] = await waitUntil(poll, withinMs, this.#signal, undefined, pollIntervalMs, hasExited)
    if (problem === undefined) return
    const log = quoteOutput(await this.#world.logs(instance, 5))
    throw new EnvironmentError(`${instance.service} did not ${goal} (${problem}). Its log ends with:\n${log}`)
  }

  #serverIn(region: Region): ReplicaServer {
    const run: ReplicaServer['run'] = (argv, variables) => runIn(this.#world, this.instanceIn(region), argv, variables)
    return { url: this.#url, host: this.hostIn(region), run }
  }
}
