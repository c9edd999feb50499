// The order service's connections to its database.
import { setTimeout } from 'node:timers/promises'
import { Pool, type PoolClient, type PoolConfig } from 'pg'

export interface Pools {
  readonly reads: Pool
  /** Apart, so that writes which wait for other regions hold up no read. */
  readonly writes: Pool
}

const keptOpen = 12

/**
 * @param database what is not to be as PGHOST and the other variables of Postgres say
 * @param warmUp SQL for each connection that is kept open for writes; it may fail
 */
export function openPools(database: PoolConfig, warmUp: string): Pools {
  const writes = open({ ...database, max: 40, min: keptOpen })
  void keepFilled(writes, warmUp)
  return { reads: open({ ...database, max: 8, query_timeout: 1000 }), writes }
}

const ignore = (): void => undefined

function open(config: PoolConfig): Pool {
  const pool = new Pool({ connectionTimeoutMillis: 1000, idleTimeoutMillis: 20_000, ...config })
  // Whoever uses a connection that breaks learns it from his query; without these the process would end.
  return pool.on('error', ignore).on('connect', (client) => client.on('error', ignore))
}

/** A region that takes over gets many writes at once, and opening a connection takes longer than writing. */
async function keepFilled(pool: Pool, warmUp: string): Promise<void> {
  while (!pool.ending) {
    await fill(pool, warmUp)
    // `totalCount` includes connections that are still opening, and those fail without an event.
    if (pool.idleCount >= keptOpen) await new Promise((resolve) => pool.once('remove', resolve))
    await setTimeout(500, undefined, { ref: false })
  }
}

/** One after the other: a database that is slow to answer must not get a crowd of attempts on top. */
async function fill(pool: Pool, warmUp: string): Promise<void> {
  const sessions: PoolClient[] = []
  try {
    while (pool.totalCount < keptOpen) {
      const session = await pool.connect()
      sessions.push(session)
      await session.query(warmUp).catch(ignore)
    }
  } catch {
    // It is tried again.
  } finally {
    for (const session of sessions) session.release()
  }
}
