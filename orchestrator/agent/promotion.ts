// Promotes Postgres and verifies that the new timeline starts at the epoch's recorded start LSN.
import type { Session } from '#services/shared/clients/postgres.ts'
import { pollFor } from '#util/wait.ts'
import type { Cluster } from './paths.ts'
import { parseForkLsn, readTimeline } from './timelines.ts'

const timeoutMs = 10_000

/** A timeline of Postgres, and the text of its history file. */
export type Timeline = { timeline: number; text: string }

/**
 * Returns the new timeline once Postgres accepts writes.
 * @throws Error if that takes more than ten seconds, if `signal` is aborted, or if the timeline begins elsewhere
 */
export async function promotePostgres(
  session: Session,
  cluster: Cluster,
  startLsn: string,
  signal: AbortSignal,
): Promise<Timeline> {
  await session.query('SELECT pg_promote(wait => false)', [], 2000)
  const role = 'SELECT pg_is_in_recovery() AS standby'
  const isPrimary = async (): Promise<boolean> => {
    if ((await session.query(role, [], 2000)).rows[0]?.['standby'] === false) return true
    signal.throwIfAborted()
    return false
  }
  if ((await pollFor(isPrimary, timeoutMs, 2)) === null)
    throw new Error(`Postgres is still a standby ${timeoutMs} ms after pg_promote()`)
  const name = await session.query('SELECT pg_walfile_name(pg_current_wal_lsn()) AS name', [], 2000)
  const timeline = Number.parseInt(String(name.rows[0]?.['name']).slice(0, 8), 16)
  const text = await readTimeline(cluster, timeline)
  if (parseForkLsn(text) !== startLsn)
    throw new Error(`timeline ${timeline} starts at ${parseForkLsn(text)} instead of ${startLsn}`)
  return { timeline, text }
}
