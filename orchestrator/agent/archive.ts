// Archives a primary to its region's object store: a full backup at the start of each epoch, incremental backups, and
// all WAL (docs/decisions/015).
import { readdir } from 'node:fs/promises'
import { type BackupReply, describeFullStore, maxArchiveLagMs } from '#protocol/reference/backups.ts'
import type { History } from '#protocol/reference/epoch.ts'
import { siteEntries } from '#protocol/layout.ts'
import type { EventLog } from '#runtime/event-log.ts'
import { messageOf } from '#runtime/message-of.ts'
import { Session } from '#runtime/postgres.ts'
import { repeat } from '#runtime/repeat.ts'
import { Refused } from './core/refused.ts'
import type { BackupStore } from './backup-store.ts'
import { type Cluster, paths } from './paths.ts'
import { localTarget } from './postgres-server.ts'

const pollIntervalMs = 500
const backupEveryMs = 300_000
const incrementalsPerFullBackup = 11
const retryDelayMs = 2000

/** The epoch in which this node is primary. Exists only after the epoch's first commit. */
export interface PrimaryTerm {
  readonly epoch: number
  readonly history: History
}

interface Archiving extends PrimaryTerm {
  readonly stop: AbortController
  /** Settles when all queued backups have finished. */
  queue: Promise<unknown>
  hasRepository: boolean
  taken: number
  dueMs: number
  /** Error message of the last backup; null if it succeeded. */
  trouble: string | null
  /** When the epoch's first backup reached the local object store. */
  firstMs: number | null
}

export class Archive {
  readonly #cluster: Cluster
  readonly #store: BackupStore
  readonly #events: EventLog
  readonly #primaryTerm: () => PrimaryTerm | null
  #archiving: Archiving | null = null
  /** When each unarchived WAL segment was first observed. */
  #waitingSinceMs = new Map<string, number>()
  #lastCheck: { readonly epoch: number; readonly missing: readonly string[] } | null = null
  #isBehind = false
  #stop: () => void = () => {}

  constructor(cluster: Cluster, store: BackupStore, events: EventLog, primaryTerm: () => PrimaryTerm | null) {
    this.#cluster = cluster
    this.#store = store
    this.#events = events
    this.#primaryTerm = primaryTerm
  }

  start(): void {
    this.#stop = repeat(() => this.#round(), pollIntervalMs)
  }

  stop(): void {
    this.#stop()
    this.#archiving?.stop.abort(new Error('the agent is shutting down'))
  }

  /** Reasons why the archive is not yet complete in every region. Empty if it is complete. */
  missing(): readonly string[] {
    const lastCheck = this.#lastCheck
    return lastCheck !== null && lastCheck.epoch === this.#primaryTerm()?.epoch
      ? lastCheck.missing
      : ['nothing is archived yet']
  }

  /** Queues a backup. @throws Refused if the node is not a primary; Error with pgBackRest's message */
  async take(type: 'full' | 'incr'): Promise<BackupReply> {
    const archiving = this.#current()
    if (archiving === null) throw new Refused(0, 'cannot take a backup: this region is not the primary')
    const taken = archiving.queue.then(() => this.#backUp(archiving, type))
    archiving.queue = taken.catch(() => {})
    return taken
  }

  /**
   * Waits until all WAL written so far is archived locally. No-op on a standby.
   * @throws Error with pgBackRest's message
   */
  async flush(): Promise<void> {
    const archiving = this.#current()
    if (archiving !== null) await this.#onCluster(archiving, ['check', '--archive-timeout=20'])
  }

  #current(): Archiving | null {
    const term = this.#primaryTerm()
    if (term?.epoch === this.#archiving?.epoch) return this.#archiving
    this.#archiving?.stop.abort(new Error('the epoch has ended'))
    const initialState = {
      queue: Promise.resolve(),
      hasRepository: false,
      taken: 0,
      dueMs: 0,
      trouble: null,
      firstMs: null,
    }
    this.#archiving = term === null ? null : { ...term, ...initialState, stop: new AbortController() }
    return this.#archiving
  }

  async #round(): Promise<void> {
    const archiving = this.#current()
    if (archiving === null) return
    if (performance.now() >= archiving.dueMs) {
      archiving.dueMs = Number.POSITIVE_INFINITY
      // A failure is reported through `archiving.trouble`.
      this.take(archiving.taken % (incrementalsPerFullBackup + 1) === 0 ? 'full' : 'incr').catch(() => {})
    }
    const { behind, lacking } = await this.#checkLag(archiving)
    const { epoch, trouble } = archiving
    this.#lastCheck = { epoch, missing: [...behind, ...lacking, ...(trouble === null ? [] : [trouble])] }
    if (behind.length > 0 === this.#isBehind) return
    this.#isBehind = behind.length > 0
    if (this.#isBehind) this.#events.add('agent-archive-behind', epoch, `the RPO is growing: ${behind.join('; ')}`)
    else this.#events.add('agent-archive-caught-up', epoch, "every region's object store is up to date again")
  }

  async #checkLag({ epoch, firstMs }: Archiving): Promise<{ behind: string[]; lacking: string[] }> {
    const { host } = this.#store
    const nowMs = performance.now()
    const names = await readdir(`${this.#cluster.data}/pg_wal/archive_status`).catch(() => [])
    const waiting = names.filter((name) => name.endsWith('.ready'))
    this.#waitingSinceMs = new Map(waiting.map((name) => [name, this.#waitingSinceMs.get(name) ?? nowMs]))
    const status = await this.#store.status().catch(() => null)
    const others = siteEntries(status?.behindMs ?? {}).map(([region, ms]) => ({ store: `objects.${region}`, ms }))
    const own = { store: host, ms: nowMs - Math.min(nowMs, ...this.#waitingSinceMs.values()) }
    const behind = [own, ...others]
      .filter(({ ms }) => ms > maxArchiveLagMs)
      .map(({ store, ms }) => `${store} is missing the last ${Math.round(ms / 1000)} s of WAL`)
    if (status === null) return { behind, lacking: [`${host} is not responding`] }
    if (status.isFull) return { behind, lacking: [describeFullStore(host)] }
    const without = firstMs === null ? [own] : others.filter(({ ms }) => ms >= nowMs - firstMs)
    return { behind, lacking: without.map(({ store }) => `${store} has no backup of epoch ${epoch} yet`) }
  }

  async #backUp(archiving: Archiving, type: 'full' | 'incr'): Promise<BackupReply> {
    const { epoch, history } = archiving
    try {
      const { host } = this.#store
      const { isFull } = await this.#store.status().catch((error: unknown) => {
        throw new Error(`${host} is not responding (${messageOf(error)})`, { cause: error })
      })
      if (isFull) throw new Error(describeFullStore(host))
      if (!archiving.hasRepository) await this.#createRepository(archiving)
      if (this.#primaryTerm()?.epoch !== epoch) throw new Error('the epoch has ended')
      this.#store.archiveInto(epoch)
      const flags = ['--start-fast', '--repo1-bundle', '--repo1-retention-full=2', '--no-resume']
      const output = await this.#onCluster(archiving, [
        'backup',
        `--type=${type}`,
        `--annotation=history=${JSON.stringify(history)}`,
        '--log-level-console=info',
        ...flags,
      ])
      const label = /new backup label = (\S+)/.exec(output)?.[1] ?? ''
      const nowMs = performance.now()
      Object.assign(archiving, { taken: archiving.taken + 1, dueMs: nowMs + backupEveryMs, trouble: null })
      archiving.firstMs ??= nowMs
      this.#events.add('agent-backup', epoch, `backup ${label} stored in ${host}`, { label })
      return { epoch, label }
    } catch (error) {
      const errorMessage = `backup failed: ${messageOf(error)}`
      if (archiving.trouble === null && !archiving.stop.signal.aborted)
        this.#events.add('agent-backup-failed', epoch, errorMessage)
      Object.assign(archiving, { dueMs: performance.now() + retryDelayMs, trouble: errorMessage })
      throw error
    }
  }

  async #createRepository(archiving: Archiving): Promise<void> {
    // Until the first checkpoint after a promotion, the control file has the old timeline, which pgBackRest rejects.
    const session = await Session.open(localTarget(this.#cluster, 'agent-archive'))
    await session.query('CHECKPOINT').finally(() => session.close())
    await this.#onCluster(archiving, ['stanza-create'])
    archiving.hasRepository = true
  }

  #onCluster({ epoch, stop }: Archiving, argv: readonly string[]): Promise<string> {
    const { data, port } = this.#cluster
    const cluster = [`--pg1-path=${data}`, `--pg1-port=${port}`, `--pg1-socket-path=${paths.sockets}`]
    return this.#store.run(epoch, [...argv, ...cluster, '--pg1-user=agent'], { signal: stop.signal })
  }
}
