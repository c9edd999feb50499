// Carries out what the gate's steps do with the region's Postgres (core/gate-steps.ts), on sessions of their own.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Region } from '#protocol/sites.ts'
import type { Performer } from '#runtime/procedure.ts'
import { prepared, QueryTimeout, type Session } from '#runtime/postgres.ts'
import type { GateCommands, Seen } from './core/gate-commands.ts'

const answerTimeoutMs = 1000

const lookStatement = prepared(`
SELECT pg_is_in_recovery() AS standby, pg_last_wal_replay_lsn()::text AS replayed, current.epoch::text, current.region, firedrill.confirming_epoch()::text AS confirming
FROM (VALUES (1)) AS one LEFT JOIN (SELECT epoch, region FROM firedrill.epoch ORDER BY epoch DESC LIMIT 1) AS current ON true`)

const probeStatements = 'UPDATE firedrill.probe SET probed_at = clock_timestamp(); COMMIT'

// Of the app, and of the gate's relay and probes. Those that only wait for synchronous replication have nothing left to write.
const busyStatement = `
SELECT count(*) FILTER (WHERE wait_event IS DISTINCT FROM 'SyncRep')::integer AS busy,
  count(*) FILTER (WHERE wait_event = 'SyncRep' AND usename = 'app')::integer AS committing,
  string_agg(application_name || ' ' || state, ', ') FILTER (WHERE wait_event IS DISTINCT FROM 'SyncRep') AS who
FROM pg_stat_activity WHERE usename IN ('app', 'firedrill') AND pid <> pg_backend_pid() AND state <> 'idle'`

// Flushes what was written so far, records without a commit of their own included: a tail that is flushed later would lie above
// the position that the drain answers with.
const flushStatement = "SELECT pg_logical_emit_message(false, 'firedrill', 'drained', true)::text AS lsn"

type Commands = Pick<Performer<GateCommands<never>>, 'lookAtPostgres' | 'beginProbe' | 'endProbe' | 'settle' | 'reopen'>

export class PostgresWatch implements Commands {
  readonly #monitor: OwnSession
  readonly #prober: OwnSession
  /** Its lock keeps the app from writing. Opened before it is needed: a switchover waits for it. */
  readonly #holder: OwnSession
  /** Commits that waited for other regions when the last drain had settled. */
  committing = 0

  constructor(open: (duty: string) => Promise<Session>) {
    this.#monitor = new OwnSession(() => open('monitor'))
    this.#prober = new OwnSession(() => open('probe'))
    this.#holder = new OwnSession(() => open('holder'))
  }

  close(): void {
    for (const each of [this.#monitor, this.#prober, this.#holder]) each.close()
  }

  async lookAtPostgres(): Promise<Seen | null> {
    try {
      const session = await this.#monitor.get()
      const { rows } = await session.query(lookStatement, [], answerTimeoutMs)
      const row = rows[0] as unknown as SeenRow
      // Of a standby too: a new primary has no time to spare for opening them.
      for (const each of [this.#holder, this.#prober]) void each.get().catch(() => undefined)
      return {
        isPrimary: !row.standby,
        replayed: row.replayed ?? '',
        epoch: Number(row.epoch ?? 0),
        region: row.region,
        confirmingEpoch: Number(row.confirming ?? 0),
      }
    } catch (error) {
      this.#monitor.close()
      if (error instanceof QueryTimeout) return null
      throw error
    }
  }

  async settle(deadlineMs: number): Promise<string> {
    await (await this.#holder.get()).query('SELECT firedrill.hold_writes()', [], answerTimeoutMs)
    for (;;) {
      const session = await this.#monitor.get()
      const { rows } = await session.query(busyStatement, [], answerTimeoutMs)
      if (rows[0]?.['busy'] === 0) {
        this.committing = Number(rows[0]['committing'])
        const flushed = await session.query(flushStatement, [], answerTimeoutMs)
        return String(flushed.rows[0]?.['lsn'])
      }
      if (performance.now() > deadlineMs) throw new Error(`still at work: ${String(rows[0]?.['who'])}`)
      await sleep(5)
    }
  }

  /** The lock ends with its session, however that ends. */
  async reopen(): Promise<void> {
    try {
      await this.#holder.current?.query('SELECT firedrill.release_writes()', [], answerTimeoutMs)
    } catch {
      this.#holder.close()
    }
  }

  async beginProbe(): Promise<void> {
    const prober = await this.#prober.get()
    await this.#orClose(prober.query('BEGIN', [], answerTimeoutMs))
  }

  async endProbe(commits: boolean): Promise<boolean> {
    const prober = this.#prober.current as Session
    if (!commits) {
      await this.#orClose(prober.query('ROLLBACK', [], answerTimeoutMs))
      return false
    }
    const { unconfirmed } = await this.#orClose(prober.query(probeStatements))
    return !unconfirmed
  }

  async #orClose<Result>(query: Promise<Result>): Promise<Result> {
    try {
      return await query
    } catch (error) {
      this.#prober.close()
      throw error
    }
  }
}

/** One session for one duty, opened anew where it has ended. Whoever asks while it is being opened gets the same one. */
class OwnSession {
  readonly #open: () => Promise<Session>
  #opening: Promise<Session> | null = null
  current: Session | null = null

  constructor(open: () => Promise<Session>) {
    this.#open = open
  }

  async get(): Promise<Session> {
    if (this.current?.isOpen === true) return this.current
    this.#opening ??= this.#open().finally(() => (this.#opening = null))
    this.current = await this.#opening
    return this.current
  }

  close(): void {
    this.current?.close()
  }
}

interface SeenRow {
  readonly standby: boolean
  readonly replayed: string | null
  readonly epoch: string | null
  readonly region: Region | null
  readonly confirming: string | null
}
