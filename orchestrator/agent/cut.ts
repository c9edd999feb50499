// Verifies that a standby receives no more WAL and finds where its WAL ends (step 3 of contributing/safety.md).
import { compareLsns } from '#services/shared/reference/epoch.ts'
import type { Session } from '#services/shared/clients/postgres.ts'
import { pause, pollFor, pollUntil, retryUntilSuccess } from '#util/wait.ts'
import { appendRetryWait, endOfReplay, type ReplaySample } from './core/decisions.ts'
import { countSleeps, sendSignal } from './processes.ts'

const queryTimeoutMs = 2000
const pollMs = 1

const processes = ['startup', 'walreceiver'] as const

// The wait event is read before the replay LSN, so the LSN cannot predate the wait. A promotion waits for several
// samples, so the query is prepared and calls pg_stat_get_activity() instead of using the slower view.
const sampleQuery = `SELECT pg_is_in_recovery() AS standby, pg_last_wal_replay_lsn()::text AS replay,
  max(pid) FILTER (WHERE backend_type = $1) AS startup,
  max(wait_event) FILTER (WHERE backend_type = $1) AS waits,
  max(pid) FILTER (WHERE backend_type = $2) AS receiver
  FROM pg_stat_get_activity(NULL)`

type StandbySample = ReplaySample & { startup: number | null; receiver: number | null }

/** A standby may cancel any statement because of a recovery conflict (SQLSTATE 40001). It is safe to retry. */
const isConflict = (error: unknown): boolean => (error as { readonly code?: unknown }).code === '40001'

async function queryWithRetry(session: Session): Promise<Readonly<Record<string, unknown>>> {
  const query = () => session.query(sampleQuery, processes, queryTimeoutMs)
  const { rows } = await retryUntilSuccess(query, queryTimeoutMs, { intervalMs: pollMs, isTransient: isConflict })
  return rows[0] ?? {}
}

/** Counts sleeps before querying, so that the wait event belongs to the counted sleep or a later one. */
async function sampleStandby(session: Session, startup: number | null): Promise<StandbySample> {
  const sleeps = startup === null ? 0 : countSleeps(startup)
  const row = await queryWithRetry(session)
  if (row['standby'] !== true) throw new Error('cannot check WAL replay: Postgres is a primary')
  return {
    sleeps,
    waitEvent: row['waits'] as string | null,
    replayLsn: row['replay'] as string | null,
    startup: row['startup'] as number | null,
    receiver: row['receiver'] as number | null,
  }
}

/**
 * Waits until no walreceiver is running. Remove the source from the settings first, so that a new one cannot connect.
 * @throws Error if one is still running after `timeoutMs`, or Postgres does not respond
 */
export async function awaitNoReceiver(session: Session, timeoutMs: number): Promise<void> {
  const stopReceiver = async (): Promise<number | null> => {
    const { receiver } = await sampleStandby(session, null)
    // Signal it directly: the startup process only stops the walreceiver between two records.
    if (receiver !== null) sendSignal(receiver, 'SIGTERM')
    return receiver
  }
  const left = await pollUntil(stopReceiver, (pid) => pid === null, timeoutMs, pollMs)
  if (left !== null) throw new Error(`walreceiver process ${left} is still running after ${timeoutMs} ms`)
}

/**
 * The end of the WAL of a standby that has no walreceiver and no source.
 * @throws Error if `signal` is aborted or Postgres ends
 */
export async function awaitEndOfReplay(session: Session, signal: AbortSignal): Promise<string> {
  const { startup } = await sampleStandby(session, null)
  let waits: readonly ReplaySample[] = [await sampleStandby(session, startup)]
  for (;;) {
    signal.throwIfAborted()
    // SIGHUP wakes the startup process, which then retries reading WAL immediately.
    if (startup !== null) sendSignal(startup, 'SIGHUP')
    await pause(pollMs)
    const now = await sampleStandby(session, startup)
    if (now.startup !== startup) throw new Error('the startup process was replaced during WAL replay')
    waits = appendRetryWait(waits, now)
    const end = endOfReplay(waits)
    if (end !== null) return end
  }
}

/** False if replay has not reached `lsn` after `withinMs`. */
export async function awaitReplayOf(session: Session, lsn: string, withinMs: number): Promise<boolean> {
  const isReplayed = async (): Promise<boolean> => {
    const { replayLsn } = await sampleStandby(session, null)
    return replayLsn !== null && compareLsns(replayLsn, lsn) >= 0
  }
  return (await pollFor(isReplayed, withinMs, pollMs)) !== null
}
