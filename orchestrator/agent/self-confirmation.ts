// Lets the primary of a two-node cluster commit alone. A local replication connection acts as a standby and reports all
// WAL as flushed, which is true because Postgres only sends flushed WAL (contributing/safety.md#two-regions).
import { Client } from 'pg'
import { lsnToBigInt } from '#services/shared/reference/epoch.ts'
import type { Session } from '#services/shared/clients/postgres.ts'
import { pause } from '#util/wait.ts'
import { repeat, type Repetition } from '#util/repeat.ts'
import { endOfWalIn, statusUpdate } from './core/wal-replies.ts'
import type { Cluster } from './paths.ts'
import { localTarget } from './postgres-server.ts'

const reconnectDelayMs = 20
/** Interval between status updates. Bounds the delay for commits that were waiting before the connection opened. */
const repeatMs = 20

/**
 * Confirms commits as standby `name` until `signal` is aborted. Returns once streaming starts.
 * @throws the abort reason
 */
export async function startSelfConfirmation(cluster: Cluster, name: string, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted()
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  signal.addEventListener('abort', () => reject(signal.reason as Error))
  void keepConfirming(cluster, name, signal, resolve)
  return promise
}

async function keepConfirming(
  cluster: Cluster,
  name: string,
  signal: AbortSignal,
  onStarted: () => void,
): Promise<void> {
  while (!signal.aborted) {
    try {
      await confirmOnce(cluster, name, signal, onStarted)
    } catch {
      // Postgres is down; retry.
    }
    await pause(reconnectDelayMs)
  }
}

/** Returns when the connection ends. */
async function confirmOnce(cluster: Cluster, name: string, signal: AbortSignal, onStarted: () => void): Promise<void> {
  const { host, port, user, connectTimeoutMs } = localTarget(cluster, name)
  const options = { host, port, user, application_name: name, connectionTimeoutMillis: connectTimeoutMs }
  // pg supports `replication`, but its type definitions omit it.
  const client = new Client({ ...options, replication: 'true' } as object)
  const { connection } = client
  const close = (): void => void connection.stream.destroy()
  let timer: Repetition | undefined
  signal.addEventListener('abort', close)
  try {
    client.on('error', () => undefined)
    await client.connect()
    const { rows } = await client.query<{ timeline: number; xlogpos: string }>('IDENTIFY_SYSTEM')
    const [at] = rows
    if (at === undefined || signal.aborted) return
    let flushed = lsnToBigInt(at.xlogpos)
    const confirm = (): void => void connection.stream.write(statusUpdate(flushed))
    connection.on('replicationStart', () => {
      // An idle Postgres sends nothing to reply to, but commits that are already waiting need a status update.
      timer = repeat({ everyMs: repeatMs }, confirm)
      onStarted()
    })
    connection.on('copyData', ({ chunk }: { readonly chunk: Buffer }) => {
      flushed = endOfWalIn(chunk) ?? flushed
      confirm()
    })
    // Blocks until the connection closes.
    await client.query(`START_REPLICATION PHYSICAL ${at.xlogpos} TIMELINE ${at.timeline}`)
  } finally {
    timer?.stop()
    signal.removeEventListener('abort', close)
    close()
  }
}

/** Waits until Postgres has no replication connection called `name`. */
export async function awaitSelfConfirmationEnd(session: Session, name: string, signal: AbortSignal): Promise<void> {
  const statement = 'SELECT EXISTS (SELECT FROM pg_stat_replication WHERE application_name = $1) AS confirms'
  while ((await session.query(statement, [name], 2000)).rows[0]?.['confirms'] !== false) {
    signal.throwIfAborted()
    await pause(2)
  }
}
