// The agent's backup features: archiving, restoring the node, and point-in-time instances.
import type { FastifyInstance } from 'fastify'
import { type Backup, backupRequest, pointInTimeRestoreRequest } from '#protocol/reference/backups.ts'
import type { History } from '#protocol/reference/epoch.ts'
import type { EventLog } from '#runtime/event-log.ts'
import { expectShape } from '#runtime/malformed.ts'
import { Archive, type PrimaryTerm } from './archive.ts'
import { PointInTimeInstance } from './point-in-time-instance.ts'
import { BackupStore, type BackupStoreOptions } from './backup-store.ts'
import { replaceCluster } from './rebuild.ts'
import { type RestoreResult, restoreNewest, type RestoreOptions } from './restore.ts'

export interface BackupsOptions extends BackupStoreOptions {
  readonly events: EventLog
  /** The Postgres system identifier, which all nodes share. */
  readonly system: string
  readonly primaryTerm: () => PrimaryTerm | null
}

export class Backups {
  readonly #options: BackupsOptions
  readonly #store: BackupStore
  readonly #archive: Archive
  readonly #pointInTime: PointInTimeInstance
  readonly #shutdown = new AbortController()

  constructor(options: BackupsOptions) {
    const { cluster, account, events, primaryTerm: reign } = options
    this.#options = options
    this.#store = new BackupStore(options)
    this.#archive = new Archive(cluster, this.#store, events, reign)
    this.#pointInTime = new PointInTimeInstance(cluster, account, async (into, beforeMs) => {
      // Ignore a failed flush: the archived WAL may suffice, and the restore fails if it does not.
      await this.#archive.flush().catch(() => {})
      return this.#restore({ into, beforeMs, signal: this.#shutdown.signal })
    })
  }

  start(): void {
    this.#archive.start()
  }

  async stop(): Promise<void> {
    this.#archive.stop()
    this.#shutdown.abort(new Error('the agent is shutting down'))
    await this.#pointInTime.close()
  }

  /** Replaces the node's data with the newest intact backup. @returns the backup's history @throws see `restoreNewest` */
  async restoreCluster(signal: AbortSignal): Promise<History> {
    const { cluster } = this.#options
    const { backup } = await this.#restore({ into: cluster.dataNext, signal })
    await replaceCluster(cluster)
    return backup.history
  }

  async #restore(wanted: Pick<RestoreOptions, 'into' | 'beforeMs' | 'signal'>): Promise<RestoreResult> {
    const { events, system } = this.#options
    const { host } = this.#store
    const refused = ({ label }: Backup, why: string): void =>
      events.add('agent-backup-refused', undefined, `backup ${label} in ${host} can't be used: ${why}`, { label })
    const beganMs = performance.now()
    const restored = await restoreNewest({ ...wanted, store: this.#store, system, refused })
    const { backup, segments } = restored
    const detail = { label: backup.label, bytes: backup.bytes, segments, tookMs: performance.now() - beganMs }
    const reason = `fetched backup ${backup.label} (${Math.round(backup.bytes / 1e6)} MB) and ${segments} WAL segments from ${host}`
    events.add('agent-backup-fetched', undefined, reason, detail)
    return restored
  }

  addRoutes(server: FastifyInstance): void {
    server.get('/archive', () => ({ missing: this.#archive.missing() }))
    server.post('/backup', async ({ body }) => this.#archive.take(expectShape(backupRequest, body).type))
    server.post('/beside', async ({ body }) =>
      this.#pointInTime.open(expectShape(pointInTimeRestoreRequest, body).beforeMs),
    )
    server.delete('/beside', async () => {
      await this.#pointInTime.close()
      return {}
    })
  }
}
