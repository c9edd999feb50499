// Reads timeline history files, and installs the one announced by a new primary before Postgres has to fetch it.
import { chown, open, readdir, readFile, rename } from 'node:fs/promises'
import { canonicalLsn, decideTimeline, type Fork, type NodeView, type TimelineDecision } from './core/decisions.ts'
import { streamStart, type StreamStart } from './core/replication-pipelining.ts'
import type { TimelineNotice, TimelineReply } from '#services/shared/reference/agent.ts'
import type { Log } from '#util/log.ts'
import type { Session } from '#services/shared/clients/postgres.ts'
import { awaitEndOfReplay } from './cut.ts'
import { syncFolder } from './durable-state.ts'
import type { Cluster } from './paths.ts'
import type { Account } from './postgres-server.ts'
import { Refused } from './core/refused.ts'
import type { ReplicationLink } from './replication-link.ts'
import { awaitWithTimeout } from './waits.ts'

export const walFolder = ({ data }: Cluster): string => `${data}/pg_wal`
/** Maximum wait for the timeline notice after a follow command. Without the notice, Postgres fetches the timeline. */
const noticeTimeoutMs = 300

const fileName = (timeline: number): string => `${timeline.toString(16).toUpperCase().padStart(8, '0')}.history`

/** Parses the last fork point from a timeline history file. */
export function parseForkLsn(text: string): string {
  return canonicalLsn(text.trim().split('\n').at(-1)?.split('\t')[1] ?? '0/0')
}

/** The timelines that have a history file in pg_wal. */
export async function readForks(cluster: Cluster): Promise<Fork[]> {
  const folder = walFolder(cluster)
  const files = (await readdir(folder)).filter((file) => /^[0-9A-F]{8}\.history$/.test(file))
  return Promise.all(
    files.map(async (file) => ({
      timeline: Number.parseInt(file.slice(0, 8), 16),
      forkLsn: parseForkLsn(await readFile(`${folder}/${file}`, 'utf8')),
    })),
  )
}

export async function readTimeline(cluster: Cluster, timeline: number): Promise<string> {
  return readFile(`${walFolder(cluster)}/${fileName(timeline)}`, 'utf8')
}

/** Atomically writes a history file to pg_wal, unless it already exists. */
async function installHistoryFile(cluster: Cluster, timeline: number, text: string, account: Account): Promise<void> {
  const folder = walFolder(cluster)
  if ((await readdir(folder)).includes(fileName(timeline))) return
  const next = `${folder}/agent.history.next`
  const file = await open(next, 'w', 0o600)
  try {
    await file.writeFile(text)
    await file.sync()
  } finally {
    await file.close()
  }
  await chown(next, account.uid, account.gid)
  await rename(next, `${folder}/${fileName(timeline)}`)
  await syncFolder(folder)
}

export type TimelineRecipient = { view: () => NodeView; server: { account: Account } }

/** Handles timeline notices from newly promoted nodes. */
export class TimelineInstaller {
  readonly #cluster: Cluster
  readonly #node: TimelineRecipient
  readonly #session: () => Promise<Session>
  readonly #log: Log
  readonly #link: Pick<ReplicationLink, 'learn'>
  readonly #waitMs: number
  #last: TimelineNotice | null = null
  #installation: Promise<void> | null = null
  #received = Promise.withResolvers<void>()

  /**
   * @param link notified when a history file has been installed
   * @param waitMs maximum wait for Postgres to notice the file
   */
  constructor(
    cluster: Cluster,
    node: TimelineRecipient,
    session: () => Promise<Session>,
    log: Log,
    link: Pick<ReplicationLink, 'learn'>,
    waitMs: number,
  ) {
    this.#cluster = cluster
    this.#node = node
    this.#session = session
    this.#log = log
    this.#link = link
    this.#waitMs = waitMs
  }

  /**
   * Does not take the command lock, because a follow command may be waiting for this notice.
   * @throws Refused
   */
  async receive(notice: TimelineNotice): Promise<TimelineReply> {
    const decision = this.#decide(notice)
    if (decision.kind === 'refuse') throw new Refused(this.#node.view().persisted.promised, decision.reason)
    if (this.#last?.epoch !== notice.epoch) {
      this.#last = notice
      this.#installation = null
      this.#received.resolve()
      this.#received = Promise.withResolvers()
    }
    const planted = decision.kind === 'plant'
    if (planted) await this.#install(notice)
    return { planted }
  }

  /**
   * Waits for the epoch's timeline notice and installs it. A node with all WAL up to the fork can then request the new
   * timeline directly, which saves three round trips.
   * @param endLsn the end of the node's WAL
   * @returns the position that Postgres will request; null unless Postgres is known to have read the file
   */
  async expect(epoch: number, endLsn: string | null, signal: AbortSignal): Promise<StreamStart | null> {
    if (this.#last?.epoch !== epoch) await awaitWithTimeout(this.#received.promise, noticeTimeoutMs, signal)
    const notice = this.#last
    if (notice?.epoch !== epoch || this.#decide(notice).kind !== 'plant') return null
    await this.#install(notice)
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(this.#waitMs)])
    try {
      // Before it goes to sleep again, the startup process looks for new timelines.
      await awaitEndOfReplay(await this.#session(), deadline)
      return endLsn === null ? null : streamStart(endLsn, notice.timeline, notice.text)
    } catch (error) {
      signal.throwIfAborted()
      this.#log.info({ reason: String(error) }, 'could not confirm that Postgres has read the new timeline')
      return null
    }
  }

  #decide(notice: TimelineNotice): TimelineDecision {
    return decideTimeline(this.#node.view(), { ...notice, forkLsn: parseForkLsn(notice.text) })
  }

  async #install(notice: TimelineNotice): Promise<void> {
    this.#installation ??= installHistoryFile(this.#cluster, notice.timeline, notice.text, this.#node.server.account)
    await this.#installation
    this.#link.learn(notice)
  }
}
