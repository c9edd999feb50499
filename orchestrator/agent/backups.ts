// All that an agent does with its region's object store, in a world with backups.
import type { FastifyInstance } from 'fastify'
import { type Backup, backupRequest, besideRequest } from '#protocol/backups.ts'
import type { History } from '#protocol/epoch.ts'
import type { EventLog } from '#runtime/event-log.ts'
import { expectShape } from '#runtime/malformed.ts'
import { Archive, type Reign } from './archive.ts'
import { Beside } from './beside.ts'
import { OwnStore, type OwnStoreOptions } from './own-store.ts'
import { replaceCluster } from './rebuild.ts'
import { type Restored, restoreNewest, type RestoreOptions } from './restore.ts'

export interface BackupsOptions extends OwnStoreOptions {
  readonly events: EventLog
  /** The system identifier that every node has. */
  readonly system: string
  readonly reign: () => Reign | null
}

export class Backups {
  readonly #options: BackupsOptions
  readonly #store: OwnStore
  readonly #archive: Archive
  readonly #beside: Beside
  readonly #ending = new AbortController()

  constructor(options: BackupsOptions) {
    const { cluster, account, events, reign } = options
    this.#options = options
    this.#store = new OwnStore(options)
    this.#archive = new Archive(cluster, this.#store, events, reign)
    this.#beside = new Beside(cluster, account, async (into, beforeMs) => {
      // What the archive has may be enough: the restore tells.
      await this.#archive.flush().catch(() => {})
      return this.#restore({ into, beforeMs, signal: this.#ending.signal })
    })
  }

  start(): void {
    this.#archive.start()
  }

  async stop(): Promise<void> {
    this.#archive.stop()
    this.#ending.abort(new Error('the agent ends'))
    await this.#beside.close()
  }

  /** The node's cluster becomes the newest backup that is whole. @returns its history @throws as `restoreNewest` */
  async restoreCluster(signal: AbortSignal): Promise<History> {
    const { cluster } = this.#options
    const { backup } = await this.#restore({ into: cluster.dataNext, signal })
    await replaceCluster(cluster)
    return backup.history
  }

  async #restore(wanted: Pick<RestoreOptions, 'into' | 'beforeMs' | 'signal'>): Promise<Restored> {
    const { events, system } = this.#options
    const { host } = this.#store
    const refused = ({ label }: Backup, why: string): void =>
      events.add('agent-backup-refused', undefined, `backup ${label} in ${host} can't be used: ${why}`, { label })
    const beganMs = performance.now()
    const restored = await restoreNewest({ ...wanted, store: this.#store, system, refused })
    const { backup, segments } = restored
    const detail = { label: backup.label, bytes: backup.bytes, segments, tookMs: performance.now() - beganMs }
    const reason = `backup ${backup.label} (${Math.round(backup.bytes / 1e6)} MB) and ${segments} segments of WAL are fetched from ${host}`
    events.add('agent-backup-fetched', undefined, reason, detail)
    return restored
  }

  addRoutes(server: FastifyInstance): void {
    server.get('/archive', () => ({ missing: this.#archive.missing() }))
    server.post('/backup', async ({ body }) => this.#archive.take(expectShape(backupRequest, body).type))
    server.post('/beside', async ({ body }) => this.#beside.open(expectShape(besideRequest, body).beforeMs))
    server.delete('/beside', async () => {
      await this.#beside.close()
      return {}
    })
  }
}
