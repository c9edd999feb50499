// Replays drafts in a load client, and measures the services that their requests reach.
import type { ReadyOptions } from '#world/deployment.ts'
import type { Use } from '#schema/load/uses.ts'
import { requestsOf } from '#schema/load/driver.ts'
import type { TrialReply } from '#schema/load/trial.ts'
import { areasOf } from '#schema/topology/layout.ts'
import type { ResponseSummary } from '#schema/load/http-template.ts'
import { databaseOf } from '#databases/registry.ts'
import { serverOf } from '#compose/state/store-mounts.ts'
import { pause, throwIfInterrupted } from '#util/wait.ts'
import { type Definition, withKeys } from '#compose/load/definition.ts'
import type { ComposeWorld } from '#compose/health.ts'
import { installWorkload, workloadOf } from '#compose/start/readiness.ts'
import { counterReaderOf } from '#compose/search/counters.ts'
import { entryOf, RequestSender } from '#compose/search/request-sender.ts'
import { type MeasuredRequest, TrafficMeter } from '#compose/search/request-traffic.ts'
import { SetupRequestFailed, type SetupResult } from '#compose/start/setup/run-setup.ts'
import { finishSetup } from '#compose/start/startup.ts'
import { browserOf } from '#compose/state/browser.ts'
import { sendFirstRequest } from '#compose/state/collect.ts'
import { runTrial } from '#compose/start/trial.ts'
import type { Draft } from './draft.ts'
import type { StoredData } from './proof.ts'
import { listStoredData } from './stored-data.ts'

/**
 * Measures the services that a request reaches. Resolves with null if the request fails, or `isPromising` ends the
 * measurement.
 */
export type Measure = (name: string, isPromising?: MeasuredRequest['isPromising']) => Promise<readonly Use[] | null>

export interface TrialOptions {
  /** How long to watch the tables for the keys. */
  readonly tablesWithinMs?: number
  /** Set to false for a new login. By default, trials share one, because many apps limit their logins. */
  readonly sharesLogin?: boolean
}

export interface SetupProblem {
  /** The position of the step that has failed. */
  readonly index: number
  readonly problem: string
  readonly response?: ResponseSummary | undefined
}

export interface Replayer {
  /** Whether the written keys can be searched in a database. Otherwise a workload needs a read. */
  readonly hasTables: boolean
  /** Runs the steps that have not run yet, after those of the topology, until one fails. */
  setUp(steps: Draft['setup'], variables: Draft['variables']): Promise<SetupProblem | null>
  /** Makes the next IDs of all tables differ. Resolves with the stores in which that has failed. */
  spreadCounters(): Promise<readonly string[]>
  /** @param texts the texts to look for in the rows */
  listData(texts: readonly string[]): Promise<StoredData>
  /** Gives the app's workers time for their jobs. */
  pause(ms: number): Promise<void>
  trial(draft: Draft, options?: TrialOptions): Promise<TrialReply>
  /**
   * Logs in again, writes an item, and returns those of the draft's pages that work and differ from the earlier ones.
   * Resolves with null if the write fails.
   */
  findWorkingPages(draft: Draft): Promise<readonly string[] | null>
  /** Gives the draft to the load client. */
  install(draft: Draft): Promise<Measure>
}

/** The repetitions in each round. They are few, because each write may leave a job for a slow worker. */
const rounds = [3, 10, 3] as const
/** A limit on logins usually applies to a minute. */
const loginLimit = { pauseMs: 10_000, pauses: 7 }

export function createReplayer(
  world: ComposeWorld,
  stated: Definition,
  statedSetup: SetupResult,
  options: ReadyOptions,
): Replayer {
  const area = areasOf(world.topology)[0]!
  const { say: _say, ...quiet } = options
  let setup = statedSetup
  const { setup: statedSteps = [] } = stated.file.data as { readonly setup?: readonly unknown[] }
  const define = async (draft: Pick<Draft, 'setup' | 'variables'> & Partial<Draft>): Promise<Definition> => {
    throwIfInterrupted(options.signal)
    return withKeys(stated, { setup: [...statedSteps, ...draft.setup], workload: draft.workload }, draft.variables)
  }
  return {
    hasTables:
      stated.topology.dependencies?.some(
        (store) => store.product !== undefined && !store.isOptional && !store.replicaOf,
      ) ?? false,
    async setUp(steps, variables) {
      const definition = await define({ setup: steps, variables })
      try {
        setup = await finishSetup(world, definition, { ...quiet, isNew: false })
        return null
      } catch (error) {
        if (!(error instanceof SetupRequestFailed) || error.index < statedSteps.length) throw error
        return { ...error.reply, index: error.index - statedSteps.length }
      }
    },
    async spreadCounters() {
      const { instances, dependencies = [] } = world.topology
      const primaries = instances.filter(({ service }) =>
        dependencies.some((store) => store.service === service && store.replicaOf === undefined),
      )
      const failures = primaries.map(async (store) => {
        const server = serverOf(world, stated, store)
        const spread = server && (await databaseOf(server.url.scheme).loadCounters?.())
        return (await spread?.(server!).catch(() => [store.source])) ?? []
      })
      return (await Promise.all(failures)).flat()
    },
    listData: (texts) => listStoredData({ world, definition: stated, texts, signal: options.signal }),
    pause: (ms) => pause(ms, options.signal),
    async trial(draft, { tablesWithinMs = 0, sharesLogin = true } = {}) {
      const workload = workloadOf(await define(draft), area, setup)
      for (let pauses = 0; ; pauses += 1) {
        const reply = await runTrial(world, workload, { signal: options.signal, tablesWithinMs, sharesLogin })
        const isLimited = reply.problem?.kind === 'login' && reply.problem.request?.status === 429
        if (!isLimited || pauses === loginLimit.pauses) return reply
        options.note?.("waiting for the app's limit on logins")
        await pause(loginLimit.pauseMs, options.signal)
      }
    },
    async findWorkingPages(draft) {
      const definition = await define(draft)
      await installWorkload(world, definition, setup, options)
      const browse = browserOf(world, area, definition.topology.defaults.timeout, options.signal)
      const { isAccepted, written } = await sendFirstRequest({ browse, requests: ['write'] })
      if (!isAccepted) return null
      const byContents = new Map<string, string>()
      for (const path of definition.topology.pages ?? []) {
        const { responses, response } = await browse({ request: 'write', path, written }, { login: 'current' })
        const contents = response?.body ?? path
        const isWorking = responses.length === 1 && response!.status === 200 && !response!.isOversized
        if (isWorking && !byContents.has(contents)) byContents.set(contents, path)
      }
      return [...byContents.values()]
    },
    async install(draft) {
      const definition = await define(draft)
      await installWorkload(world, definition, setup, options)
      const requests = requestsOf(workloadOf(definition, area, setup).driver)
      const sender = new RequestSender(world)
      const meter = new TrafficMeter(await counterReaderOf(world), (ms) => pause(ms, options.signal))
      return (name, isPromising) => {
        throwIfInterrupted(options.signal)
        const entries = requests[name]!.map((step) => entryOf(definition, step))
        const send = (count: number): Promise<number> =>
          sender.send(name, count).then(
            ({ length }) => length,
            () => 0,
          )
        return meter.measure({ entries, send, rounds, isPromising })
      }
    },
  }
}
