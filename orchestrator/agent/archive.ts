// Archives a primary's WAL and backups to its region's object store, as core/archiving.ts decides.
import { readdir, rename } from 'node:fs/promises'
import { describeFullStore, type StoreStatus } from '#services/shared/reference/backups.ts'
import type { History } from '#services/shared/reference/epoch.ts'
import type { EpochManifest } from '#services/shared/reference/recovery.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { EventLog } from '#util/event-log.ts'
import { messageOf } from '#util/errors.ts'
import { preparedStatement, Session } from '#services/shared/clients/postgres.ts'
import { repeat, type Repetition } from '#util/repeat.ts'
import type { BackupStore } from './backup-store.ts'
import { ArchivePolicy, type BackupType } from './core/archiving.ts'
import { EpochRepository } from './epoch-repository.ts'
import type { Cluster } from './paths.ts'
import { localTarget } from './postgres-server.ts'
import { readTimeline } from './timelines.ts'

const pollIntervalMs = 500
const queryTimeoutMs = 5000
const recreateIntervalMs = 3000

const sampleQuery = preparedStatement(
  `SELECT pg_current_wal_flush_lsn()::text AS lsn, left(pg_walfile_name(pg_current_wal_lsn()), 8) AS timeline`,
)

/** The epoch in which this node is primary. Exists only after the epoch's first commit. */
export interface PrimaryTerm {
  readonly epoch: number
  readonly history: History
}

export interface ArchiveOptions {
  readonly region: Region
  /** The regions that have an object store. */
  readonly regions: readonly Region[]
  readonly dataSet: string
  readonly system: string
  readonly cluster: Cluster
  readonly events: EventLog
  readonly primaryTerm: () => PrimaryTerm | null
}

/** The work of one epoch. WAL uploads and backups run in the background, so that a hung store cannot delay an alarm. */
interface Archiving {
  readonly epoch: number
  readonly stop: AbortController
  readonly policy: ArchivePolicy
  readonly repository: EpochRepository
  /** When the repository was last created or checked; null until it exists. */
  createdMs: number | null
  isUploading: boolean
  /** Settles when all queued backups and expiries have finished; null if there are none. */
  queue: Promise<unknown> | null
  /** The error message of each activity whose last attempt failed. */
  readonly errors: Map<'archiving' | 'backup', string>
}

export class Archive {
  readonly #options: ArchiveOptions
  readonly #store: BackupStore
  #session: Session | null = null
  #archiving: Archiving | null = null
  #storeStatus: StoreStatus | null = null
  #roundError: string | null = null
  #isAlarmed = false
  #polling: Repetition | undefined

  constructor(options: ArchiveOptions, store: BackupStore) {
    this.#options = options
    this.#store = store
  }

  start(): void {
    this.#polling = repeat({ everyMs: pollIntervalMs, immediate: true, fixedDelay: true }, async () => {
      this.#roundError = await this.#round().then(() => null, messageOf)
    })
  }

  stop(): void {
    this.#polling?.stop()
    this.#end('the agent is shutting down')
  }

  /** Reasons why some region cannot restore the recent commits. Empty if all can. */
  missing(): readonly string[] {
    const archiving = this.#current()
    if (this.#roundError !== null) return [`cannot check the archive: ${this.#roundError}`]
    if (archiving === null) return ['nothing is archived yet']
    const { alarms, pending } = archiving.policy.health()
    if (this.#storeStatus === null) return [...alarms, `${this.#store.host} is not responding`]
    const full = this.#storeStatus.isFull ? [describeFullStore(this.#store.host)] : []
    return [...alarms, ...pending, ...full, ...archiving.errors.values()]
  }

  #current(): Archiving | null {
    if (this.#archiving !== null && this.#archiving.epoch !== this.#options.primaryTerm()?.epoch)
      this.#end('the epoch has ended')
    return this.#archiving
  }

  #end(reason: string): void {
    this.#archiving?.stop.abort(new Error(reason))
    this.#archiving = null
    this.#session?.close()
  }

  async #begin(term: PrimaryTerm, timeline: number): Promise<Archiving> {
    const { cluster, dataSet, system, region, regions } = this.#options
    const timelineHistory = await readTimeline(cluster, timeline)
    const manifest: EpochManifest = { ...term, dataSet, system, timeline, timelineHistory }
    const stop = new AbortController()
    const policy = new ArchivePolicy({ ...manifest, region, stores: regions }, performance.now())
    const repository = new EpochRepository(this.#store, cluster, manifest, stop.signal)
    return { ...term, stop, policy, repository, createdMs: null, isUploading: false, queue: null, errors: new Map() }
  }

  async #round(): Promise<void> {
    const { cluster, primaryTerm } = this.#options
    const term = primaryTerm()
    const current = this.#current()
    if (term === null) return
    if (this.#session?.isOpen !== true) this.#session = await Session.open(localTarget(cluster, 'agent-archive'))
    const session = this.#session
    const { lsn, timeline } = (await session.query(sampleQuery, [], queryTimeoutMs)).rows[0] ?? {}
    const archiving = current ?? (await this.#begin(term, Number.parseInt(String(timeline), 16)))
    const { policy } = archiving
    const [status, windows] = await Promise.all([
      this.#store.status().catch(() => null),
      this.#store.windows().catch(() => null),
    ])
    this.#archiving = archiving
    // The timeline may belong to a later promotion.
    if (this.#current() === null) return
    this.#storeStatus = status
    policy.observe(String(lsn), windows, performance.now())
    this.#reportAlarms(archiving)
    const ready = await this.#readyFiles()
    if (policy.decideSwitch(ready)) await session.query('SELECT pg_switch_wal()', [], queryTimeoutMs)
    if (status === null) return
    this.#maintainBackups(archiving, ready)
    if (archiving.isUploading) return
    archiving.isUploading = true
    void this.#track(archiving, 'archiving', this.#upload(archiving)).then(() => (archiving.isUploading = false))
  }

  #reportAlarms({ epoch, policy }: Archiving): void {
    const { events } = this.#options
    const { alarms, pending } = policy.health()
    if (this.#isAlarmed ? alarms.length + pending.length > 0 : alarms.length === 0) return
    this.#isAlarmed = !this.#isAlarmed
    if (this.#isAlarmed) events.add('agent-archive-behind', epoch, `the RPO is growing: ${alarms.join('; ')}`)
    else events.add('agent-archive-caught-up', epoch, "every region's object store is up to date again")
  }

  /** Postgres marks each finished WAL file as ready, and keeps it until it is marked as done. */
  async #readyFiles(): Promise<readonly string[]> {
    const marks = await readdir(`${this.#options.cluster.data}/pg_wal/archive_status`)
    return marks.flatMap((mark) => /^(.+)\.ready$/.exec(mark)?.[1] ?? []).toSorted()
  }

  /**
   * A store that lost its disk must first copy the repository from another region. New info files would be replicated
   * over the complete ones, and hide their backups.
   */
  #isStoreRefilled(): boolean {
    return this.#options.regions.length === 1 || (this.#storeStatus?.caughtUpWith.length ?? 0) > 0
  }

  async #upload(archiving: Archiving): Promise<void> {
    const { epoch, policy, repository, createdMs, errors } = archiving
    const isSuspect = (errors.size > 0 || policy.isRepositorySuspect()) && this.#isStoreRefilled()
    if (createdMs === null) {
      await repository.create()
      archiving.createdMs = performance.now()
    } else if (isSuspect && archiving.queue === null && performance.now() - createdMs > recreateIntervalMs)
      // Queued, because stanza-create and backups take the same lock.
      await this.#enqueue(archiving, () => repository.create()).finally(() => (archiving.createdMs = performance.now()))
    const folder = `${this.#options.cluster.data}/pg_wal`
    const ready = await this.#readyFiles()
    const names = await readdir(folder)
    for (const name of policy.decideRepairs(names.filter((fileName) => !ready.includes(fileName))))
      await repository.push(name).then(
        () =>
          this.#options.events.add(
            'agent-archive-repaired',
            epoch,
            `${this.#store.host} lacked ${name}; archived it from pg_wal`,
          ),
        // An unreadable old file must not block new WAL, so continue unless the store is down.
        () => this.#store.status(),
      )
    for (const name of ready) {
      if (policy.isInLineage(name) && names.includes(name)) await repository.push(name)
      if (this.#current() !== archiving) return
      await rename(`${folder}/archive_status/${name}.ready`, `${folder}/archive_status/${name}.done`)
    }
  }

  #maintainBackups(archiving: Archiving, ready: readonly string[]): void {
    const { policy, repository, createdMs, queue, errors } = archiving
    if (createdMs === null || queue !== null || errors.has('archiving')) return
    const type = policy.dueBackup(ready)
    const keep = type === null ? policy.decideExpiry() : null
    if (type !== null) void this.#enqueue(archiving, () => this.#backUp(archiving, type))
    if (keep !== null)
      void this.#enqueue(archiving, () =>
        repository
          .expire(keep)
          .catch((error: unknown) =>
            this.#options.events.add('agent-backup-failed', archiving.epoch, `expiry failed: ${messageOf(error)}`),
          ),
      )
  }

  /** Runs `work` after the queued work. The caller need not handle a rejection. */
  #enqueue(archiving: Archiving, work: () => Promise<void>): Promise<void> {
    const result = Promise.resolve(archiving.queue).then(work)
    const dequeue = (): void => {
      if (archiving.queue === queue) archiving.queue = null
    }
    const queue = result.then(dequeue, dequeue)
    archiving.queue = queue
    return result
  }

  /** Records the outcome of `work`, and logs the first of consecutive failures. Never rejects. */
  async #track(archiving: Archiving, activity: 'archiving' | 'backup', work: Promise<unknown>): Promise<void> {
    const { epoch, errors } = archiving
    try {
      await work
      errors.delete(activity)
    } catch (error) {
      const message = `${activity} failed: ${messageOf(error)}`
      if (!errors.has(activity) && this.#current() === archiving)
        this.#options.events.add('agent-backup-failed', epoch, message)
      errors.set(activity, message)
    }
  }

  async #backUp(archiving: Archiving, type: BackupType): Promise<void> {
    const { epoch, policy, repository } = archiving
    const backup = repository.backUp(type)
    await this.#track(archiving, 'backup', backup)
    const label = await backup.catch(() => null)
    policy.recordBackup(label, performance.now())
    if (label !== null)
      this.#options.events.add('agent-backup', epoch, `backup ${label} stored in ${this.#store.host}`, { label })
  }
}
