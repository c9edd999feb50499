// The agent's backup features: archiving, and restoring the node.
import type { FastifyInstance } from 'fastify'
import type { History } from '#services/shared/reference/epoch.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { EventLog } from '#util/event-log.ts'
import { Archive, type PrimaryTerm } from './archive.ts'
import { BackupStore, type BackupStoreOptions } from './backup-store.ts'
import { syncFileSystem } from './durable-state.ts'
import { replaceCluster } from './rebuild.ts'
import { executePlan, type PlannedRestore, removeDirectory } from './restore.ts'
import { restoreFromBestSource } from './restore-sources.ts'

export interface BackupsOptions extends BackupStoreOptions {
  readonly regions: readonly Region[]
  readonly events: EventLog
  /** The Postgres system identifier, which all nodes share. */
  readonly system: string
  readonly primaryTerm: () => PrimaryTerm | null
}

export class Backups {
  readonly #options: BackupsOptions
  /** The local store comes first. */
  readonly #stores: readonly [BackupStore, ...BackupStore[]]
  readonly #archive: Archive

  constructor(options: BackupsOptions) {
    const { cluster, regions } = options
    this.#options = options
    const remote = (region: Region): BackupStore =>
      new BackupStore({
        ...options,
        region,
        cluster: { ...cluster, storeCertificate: `${cluster.storeCertificate}.${region}` },
      })
    this.#stores = [new BackupStore(options), ...regions.filter((region) => region !== options.region).map(remote)]
    this.#archive = new Archive(options, this.#stores[0])
  }

  start(): void {
    this.#archive.start()
  }

  stop(): void {
    this.#archive.stop()
  }

  /** Replaces the node's data. @returns the epoch history of the restored data @throws see `restoreFromBestSource` */
  async restoreCluster(signal: AbortSignal): Promise<History> {
    const { cluster } = this.#options
    const { plan } = await this.#restore(cluster.dataNext, signal)
    await syncFileSystem(cluster.dataNext)
    await replaceCluster(cluster)
    return plan.history
  }

  async #restore(into: string, signal: AbortSignal): Promise<PlannedRestore> {
    const { events, system } = this.#options
    const reportUnusable = ({ store, plan }: PlannedRestore, reason: string): void => {
      const { label } = plan.backup
      const message = `backup ${label} in ${store.host} can't be used: ${reason}`
      events.add('agent-backup-refused', undefined, message, { label })
    }
    const { store, plan } = await restoreFromBestSource({
      stores: this.#stores,
      signal,
      execute: (attempt) => executePlan(attempt, into, signal),
      validate: ({ backup }) =>
        backup.system === Number(system) ? null : `backup ${backup.label} has a different system identifier`,
      onFailure: reportUnusable,
    }).catch(async (error: unknown) => {
      await removeDirectory(into)
      throw error
    })
    const { label, bytes } = plan.backup
    const segments = plan.files.filter(({ name }) => !name.endsWith('.history')).length
    const reason = `fetched backup ${label} (${Math.round(bytes / 1e6)} MB) and ${segments} WAL segments from ${store.host}`
    events.add('agent-backup-fetched', undefined, reason, { label, bytes, segments })
    return { store, plan }
  }

  addRoutes(server: FastifyInstance): void {
    server.get('/archive', () => ({ missing: this.#archive.missing() }))
  }
}
