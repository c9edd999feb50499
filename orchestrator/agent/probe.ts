// The agent's health check of its Postgres. It has its own session, so that a hung Postgres blocks nothing else.
import { Session } from '#services/shared/clients/postgres.ts'
import type { Cluster } from './paths.ts'
import { localTarget, type PostgresServer } from './postgres-server.ts'

/** Postgres counts as unresponsive if a probe takes longer than this. */
const deadlineMs = 500
/**
 * The session outlives the deadline, because starting a backend is the slowest thing to ask of a starved Postgres. It is replaced after
 * this time, before controllers fail over, in case only its own backend hangs.
 */
const abandonMs = 2000

export type Sample = {
  standby: boolean
  /** Replay position on a standby, flush position on a primary. */
  lsn: string | null
  streaming: boolean
  followers: { name: string; flushLsn: string | null }[]
}

const query = `SELECT pg_is_in_recovery() AS standby,
  CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END::text AS lsn,
  coalesce((SELECT status = 'streaming' FROM pg_stat_wal_receiver), false) AS streaming,
  coalesce((SELECT json_agg(json_build_object('name', application_name, 'flushLsn', flush_lsn))
    FROM pg_stat_replication WHERE state = ANY($1)), '[]') AS followers`
/**
 * Passed as a parameter, so that the statement is prepared: planning it ten times a second costs more than running it.
 */
const followerStates = ['catchup', 'streaming']

type ProbeSession = Pick<Session, 'isOpen' | 'query' | 'close'>

export function openProbeSession(cluster: Cluster): Promise<ProbeSession> {
  return Session.open(localTarget(cluster, 'agent-probe'))
}

export class Probe {
  readonly #open: () => Promise<ProbeSession>
  readonly #server: Pick<PostgresServer, 'state'>
  readonly #onSample: (sample: Sample | null, beganMs: number) => void
  #session: ProbeSession | null = null
  #running: Promise<void> | null = null

  /** @param onSample receives each sample, or null when a probe fails or misses its deadline */
  constructor(
    open: () => Promise<ProbeSession>,
    server: Pick<PostgresServer, 'state'>,
    onSample: (sample: Sample | null, beganMs: number) => void,
  ) {
    this.#open = open
    this.#server = server
    this.#onSample = onSample
  }

  /** Probes once, or joins the probe in progress. Never rejects. */
  run(): Promise<void> {
    this.#running ??= this.#sample().finally(() => (this.#running = null))
    return this.#running
  }

  close(): void {
    this.#session?.close()
    this.#session = null
  }

  async #sample(): Promise<void> {
    if (this.#server.state !== 'up') return this.close()
    const beganMs = performance.now()
    let isReported = false
    // A late answer is discarded: a Postgres that is always slow must stay unresponsive.
    const report = (sample: Sample | null): void => {
      if (!isReported) this.#onSample(sample, beganMs)
      isReported = true
    }
    const deadline = setTimeout(report, deadlineMs, null)
    try {
      if (this.#session === null || !this.#session.isOpen) this.#session = await this.#open()
      const row = (await this.#session.query(query, [followerStates], abandonMs)).rows[0]
      report((row as unknown as Sample | undefined) ?? null)
    } catch {
      this.close()
      report(null)
    } finally {
      clearTimeout(deadline)
    }
  }
}
