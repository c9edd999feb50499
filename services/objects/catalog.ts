// Reports what this store can restore, based on the files on its disk (contributing/protocol.md#backups).
import { isDeepStrictEqual } from 'node:util'
import type { FastifyInstance } from 'fastify'
import {
  epochManifest,
  type EpochManifest,
  recoveryPlanRequest,
  type RecoveryWindow,
} from '#services/shared/reference/recovery.ts'
import { expectShape, MalformedRequest } from '#util/malformed.ts'
import type { Repository } from './core/lineage.ts'
import { planRecovery } from './core/plan.ts'
import { computeWindow } from './core/window.ts'
import { manifestKey, RepositoryReader } from './repository-reader.ts'
import type { ObjectStore } from './store.ts'

export type CatalogStore = Pick<ObjectStore, 'list' | 'revision' | 'write'>

interface Snapshot {
  readonly revision: number | null
  /** By epoch. */
  readonly readers: ReadonlyMap<number, RepositoryReader>
  readonly repositories: readonly Repository[]
  readonly window: RecoveryWindow
}

const emptySnapshot: Snapshot = { revision: null, readers: new Map(), repositories: [], window: computeWindow([]) }

export class Catalog {
  readonly #store: CatalogStore
  /** By data set. */
  readonly #snapshots: Map<string, Promise<Snapshot>>

  constructor(store: CatalogStore, dataSets: readonly string[]) {
    this.#store = store
    this.#snapshots = new Map(dataSets.map((name) => [name, Promise.resolve(emptySnapshot)]))
  }

  /** @throws MalformedRequest if the data set does not exist */
  async window(dataSet: string): Promise<RecoveryWindow> {
    return (await this.#snapshot(dataSet)).window
  }

  addRoutes(server: FastifyInstance): void {
    server.put('/epoch', ({ body }) => this.#putManifest(expectShape(epochManifest, body)).then(() => ({})))
    server.post('/plan', async ({ body }, reply) => {
      const { dataSet, exclude } = expectShape(recoveryPlanRequest, body)
      const plan = planRecovery((await this.#snapshot(dataSet)).repositories, exclude)
      if (!('refusal' in plan)) return plan
      return reply.code(409).send({ error: 'refused', reason: plan.refusal })
    })
  }

  async #putManifest(manifest: EpochManifest): Promise<void> {
    const { dataSet, epoch, history } = manifest
    if (history.at(-1)?.epoch !== epoch) throw new MalformedRequest(`field history: must end with epoch ${epoch}`)
    const { repositories } = await this.#snapshot(dataSet)
    if (repositories.some((repository) => isDeepStrictEqual(repository.manifest, manifest))) return
    await this.#store.write(manifestKey(dataSet, epoch), Buffer.from(JSON.stringify(manifest)))
  }

  /** Includes every change that the store noticed before the call. */
  #snapshot(dataSet: string): Promise<Snapshot> {
    const next = this.#snapshots.get(dataSet)?.then((previous) => this.#refresh(dataSet, previous))
    if (next === undefined) throw new MalformedRequest(`field dataSet: there is no data set named ${dataSet}`)
    this.#snapshots.set(
      dataSet,
      next.catch(() => emptySnapshot),
    )
    return next
  }

  async #refresh(dataSet: string, previous: Snapshot): Promise<Snapshot> {
    const { revision } = this.#store
    if (revision === previous.revision) return previous
    const objects = this.#store.list(`${dataSet}/`)
    const readers = new Map<number, RepositoryReader>()
    const repositories: Repository[] = []
    for (const [epoch, ofEpoch] of Map.groupBy(objects, ({ key }) => Number(/\/epoch-(\d+)\//.exec(key)?.[1]))) {
      if (Number.isNaN(epoch)) continue
      const reader = previous.readers.get(epoch) ?? new RepositoryReader(dataSet, epoch)
      readers.set(epoch, reader)
      repositories.push(await reader.read(ofEpoch))
    }
    return { revision, readers, repositories, window: computeWindow(repositories) }
  }
}
