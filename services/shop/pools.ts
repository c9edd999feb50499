// The order service's connections to its database.
import { setTimeout as sleep } from 'node:timers/promises'
import { Pool, type PoolClient, type PoolConfig } from 'pg'

export interface Pools {
  readonly reads: Pool
  /** Apart, so that writes which wait for other regions hold up no read. */
  readonly writes: Pool
  /** One of `writes`. @throws if it has waited a second for its turn, or then a second for Postgres */
  readonly sessionToWrite: () => Promise<PoolClient>
}

const keptOpen = 12
const openedAtOnce = 2
const longestWaitMs = 1000

/** @param database what is not to be as PGHOST and the other variables of Postgres say */
export function openPools(database: PoolConfig): Pools {
  const writes = open({ ...database, max: 40, min: keptOpen })
  void keepFilled(writes)
  return { reads: open({ ...database, max: 8, query_timeout: 1000 }), writes, sessionToWrite: inTurns(writes) }
}

const ignore = (): void => undefined

function open(config: PoolConfig): Pool {
  const pool = new Pool({ connectionTimeoutMillis: longestWaitMs, idleTimeoutMillis: 20_000, ...config })
  // Whoever uses a connection that breaks learns it from his query; without these the process would end.
  return pool.on('error', ignore).on('connect', (client) => client.on('error', ignore))
}

/** By itself the pool opens a connection for everybody who finds none. A crowd of new processes then holds up the commits of Postgres. */
function inTurns(pool: Pool): () => Promise<PoolClient> {
  const waiting = new Set<() => void>()
  let asking = 0
  const turn = (): Promise<void> =>
    new Promise((resolve, reject) => {
      waiting.add(resolve)
      setTimeout(() => {
        if (waiting.delete(resolve)) reject(new Error(`no connection to the database within ${longestWaitMs} ms`))
      }, longestWaitMs).unref()
    })
  return async () => {
    if (asking < openedAtOnce) asking += 1
    else await turn()
    return pool.connect().finally(() => {
      const [next] = waiting
      if (next === undefined) asking -= 1
      else {
        waiting.delete(next)
        next()
      }
    })
  }
}

/** A region that takes over gets many writes at once, and opening a connection takes longer than writing. */
async function keepFilled(pool: Pool): Promise<void> {
  while (!pool.ending) {
    if (pool.totalCount < keptOpen) await fill(pool)
    await sleep(500, undefined, { ref: false })
  }
}

/** One after the other: a database that is slow to answer must not get a crowd of attempts on top. */
async function fill(pool: Pool): Promise<void> {
  const sessions: PoolClient[] = []
  try {
    while (pool.totalCount < keptOpen) sessions.push(await pool.connect())
  } catch {
    // It is tried again.
  } finally {
    for (const session of sessions) session.release()
  }
}
