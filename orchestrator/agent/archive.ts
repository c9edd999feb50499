// What a primary puts into its region's object store: a full backup at the beginning of its epoch, incremental ones, and all its WAL
// (docs/decisions/015).
import { readdir } from 'node:fs/promises'
import { type BackupReply, fullWords, longestArchiveLagMs } from '#protocol/backups.ts'
import type { History } from '#protocol/epoch.ts'
import { entriesOf } from '#protocol/layout.ts'
import type { EventLog } from '#runtime/event-log.ts'
import { messageOf } from '#runtime/message-of.ts'
import { Session } from '#runtime/postgres.ts'
import { repeat } from '#runtime/repeat.ts'
import { Refused } from './core/refused.ts'
import type { OwnStore } from './own-store.ts'
import { type Cluster, paths } from './paths.ts'
import { localTarget } from './postgres-server.ts'

const lookEveryMs = 500
const backupEveryMs = 300_000
/** So many incremental backups follow a full one. */
const incrementals = 11
const againAfterMs = 2000

/** The epoch in which a node is primary, once its first commit is made. */
export interface Reign {
  readonly epoch: number
  readonly history: History
}

interface Archiving extends Reign {
  readonly stop: AbortController
  /** The end of the backup that is under way. */
  turn: Promise<unknown>
  hasRepository: boolean
  taken: number
  dueMs: number
  /** Why the last backup failed; null: it did not. */
  trouble: string | null
  /** When the first one was in the own store. */
  firstMs: number | null
}

export class Archive {
  readonly #cluster: Cluster
  readonly #store: OwnStore
  readonly #events: EventLog
  readonly #reign: () => Reign | null
  #archiving: Archiving | null = null
  /** When each segment that waits for the archive was first seen. */
  #waitingSinceMs = new Map<string, number>()
  #looked: { readonly epoch: number; readonly missing: readonly string[] } | null = null
  #isBehind = false
  #stop: () => void = () => {}

  constructor(cluster: Cluster, store: OwnStore, events: EventLog, reign: () => Reign | null) {
    this.#cluster = cluster
    this.#store = store
    this.#events = events
    this.#reign = reign
  }

  start(): void {
    this.#stop = repeat(() => this.#round(), lookEveryMs)
  }

  stop(): void {
    this.#stop()
    this.#archiving?.stop.abort(new Error('the agent ends'))
  }

  /** What keeps the data from being safe in every region's store, a sentence each. */
  missing(): readonly string[] {
    const looked = this.#looked
    return looked !== null && looked.epoch === this.#reign()?.epoch ? looked.missing : ['nothing is archived yet']
  }

  /** After the one that is under way. @throws Refused by a node that is no primary; Error with pgBackRest's words */
  async take(type: 'full' | 'incr'): Promise<BackupReply> {
    const archiving = this.#present()
    if (archiving === null) throw new Refused(0, 'expected a primary to take a backup of, saw none in this region')
    const taken = archiving.turn.then(() => this.#backUp(archiving, type))
    archiving.turn = taken.catch(() => {})
    return taken
  }

  /** Returns once all WAL that is written by now is in the own store, if this node archives. @throws Error with pgBackRest's words */
  async flush(): Promise<void> {
    const archiving = this.#present()
    if (archiving !== null) await this.#onCluster(archiving, ['check', '--archive-timeout=20'])
  }

  #present(): Archiving | null {
    const reign = this.#reign()
    if (reign?.epoch === this.#archiving?.epoch) return this.#archiving
    this.#archiving?.stop.abort(new Error('the epoch has ended'))
    const begun = { turn: Promise.resolve(), hasRepository: false, taken: 0, dueMs: 0, trouble: null, firstMs: null }
    this.#archiving = reign === null ? null : { ...reign, ...begun, stop: new AbortController() }
    return this.#archiving
  }

  async #round(): Promise<void> {
    const archiving = this.#present()
    if (archiving === null) return
    if (performance.now() >= archiving.dueMs) {
      archiving.dueMs = Number.POSITIVE_INFINITY
      // It is told as `trouble`.
      this.take(archiving.taken % (incrementals + 1) === 0 ? 'full' : 'incr').catch(() => {})
    }
    const { behind, lacking } = await this.#look(archiving)
    const { epoch, trouble } = archiving
    this.#looked = { epoch, missing: [...behind, ...lacking, ...(trouble === null ? [] : [trouble])] }
    if (behind.length > 0 === this.#isBehind) return
    this.#isBehind = behind.length > 0
    if (this.#isBehind) this.#events.add('agent-archive-behind', epoch, `the RPO is growing: ${behind.join('; ')}`)
    else this.#events.add('agent-archive-caught-up', epoch, "every region's object store is up to date again")
  }

  async #look({ epoch, firstMs }: Archiving): Promise<{ behind: string[]; lacking: string[] }> {
    const { host } = this.#store
    const nowMs = performance.now()
    const names = await readdir(`${this.#cluster.data}/pg_wal/archive_status`).catch(() => [])
    const waiting = names.filter((name) => name.endsWith('.ready'))
    this.#waitingSinceMs = new Map(waiting.map((name) => [name, this.#waitingSinceMs.get(name) ?? nowMs]))
    const status = await this.#store.status().catch(() => null)
    const others = entriesOf(status?.behindMs ?? {}).map(([region, ms]) => ({ store: `objects.${region}`, ms }))
    const own = { store: host, ms: nowMs - Math.min(nowMs, ...this.#waitingSinceMs.values()) }
    const behind = [own, ...others]
      .filter(({ ms }) => ms > longestArchiveLagMs)
      .map(({ store, ms }) => `${store} lacks the WAL of the last ${Math.round(ms / 1000)} s`)
    if (status === null) return { behind, lacking: [`${host} does not answer`] }
    if (status.isFull) return { behind, lacking: [fullWords(host)] }
    const without = firstMs === null ? [own] : others.filter(({ ms }) => ms >= nowMs - firstMs)
    return { behind, lacking: without.map(({ store }) => `${store} has no backup of epoch ${epoch} yet`) }
  }

  async #backUp(archiving: Archiving, type: 'full' | 'incr'): Promise<BackupReply> {
    const { epoch, history } = archiving
    try {
      const { host } = this.#store
      const { isFull } = await this.#store.status().catch((error: unknown) => {
        throw new Error(`expected an answer of ${host}, saw none (${messageOf(error)})`, { cause: error })
      })
      if (isFull) throw new Error(fullWords(host))
      if (!archiving.hasRepository) await this.#makeRepository(archiving)
      if (this.#reign()?.epoch !== epoch) throw new Error('the epoch has ended')
      this.#store.archiveInto(epoch)
      const how = ['--start-fast', '--repo1-bundle', '--repo1-retention-full=2', '--no-resume']
      const said = await this.#onCluster(archiving, [
        'backup',
        `--type=${type}`,
        `--annotation=history=${JSON.stringify(history)}`,
        '--log-level-console=info',
        ...how,
      ])
      const label = /new backup label = (\S+)/.exec(said)?.[1] ?? ''
      const nowMs = performance.now()
      Object.assign(archiving, { taken: archiving.taken + 1, dueMs: nowMs + backupEveryMs, trouble: null })
      archiving.firstMs ??= nowMs
      this.#events.add('agent-backup', epoch, `backup ${label} is in ${host}`, { label })
      return { epoch, label }
    } catch (error) {
      const trouble = `no backup can be taken: ${messageOf(error)}`
      if (archiving.trouble === null && !archiving.stop.signal.aborted)
        this.#events.add('agent-backup-failed', epoch, trouble)
      Object.assign(archiving, { dueMs: performance.now() + againAfterMs, trouble })
      throw error
    }
  }

  async #makeRepository(archiving: Archiving): Promise<void> {
    // Until the first one after a promotion, pgBackRest finds the old timeline in the control file and refuses.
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
