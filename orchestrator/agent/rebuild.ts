// Rebuilds this node from the primary with pg_rewind or pg_basebackup.
import { spawn } from 'node:child_process'
import { rename, rm } from 'node:fs/promises'
import type { Region } from '#schema/topology/sites.ts'
import { Session } from '#services/shared/clients/postgres.ts'
import type { Log } from '#util/log.ts'
import { syncFolder } from './durable-state.ts'
import type { Cluster } from './paths.ts'
import type { Account } from './postgres-server.ts'
import { niceArguments } from './processes.ts'
import { peerConnectionParameters } from './settings.ts'
import { awaitWithTimeout } from './waits.ts'

type ExitResult = { code: number | null; output: string }

/** Runs a Postgres program as `account` and waits for it to exit. Sends SIGKILL when `signal` is aborted. */
async function run(
  program: string,
  options: readonly string[],
  { folder }: Cluster,
  account: Account,
  signal: AbortSignal,
): Promise<ExitResult> {
  signal.throwIfAborted()
  const child = spawn('nice', niceArguments('bulk', program, options), {
    ...account,
    cwd: folder,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { LC_ALL: 'C', PATH: '/usr/bin:/bin' },
  })
  const kill = (): void => void child.kill('SIGKILL')
  signal.addEventListener('abort', kill)
  let output = ''
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => (output = (output + text).slice(-20_000)))
  try {
    const code = await new Promise<number | null>((resolve, reject) => {
      child.once('error', reject)
      child.once('close', resolve)
    })
    signal.throwIfAborted()
    return { code, output }
  } finally {
    signal.removeEventListener('abort', kill)
  }
}

function conninfo(region: Region, cluster: Cluster): string {
  return Object.entries(peerConnectionParameters(region, cluster))
    .map(([key, value]) => `${key}=${value}`)
    .join(' ')
}

/** Syncing a thousand files individually would delay the commits of every Postgres on the same disk. */
const syncOnce = '--sync-method=syncfs'
const primaryTimeoutMs = 2000

/** Whether a node accepts sessions and is a primary. */
async function isPrimary(region: Region, { port }: Cluster): Promise<boolean> {
  const session = await Session.open({
    host: `postgres.${region}`,
    port,
    user: 'agent',
    database: 'firedrill',
    applicationName: 'agent',
    connectTimeoutMs: primaryTimeoutMs,
  }).catch(() => null)
  if (session === null) return false
  try {
    return (
      (await session.query('SELECT pg_is_in_recovery() AS standby', [], primaryTimeoutMs)).rows[0]?.['standby'] ===
      false
    )
  } catch {
    return false
  } finally {
    session.close()
  }
}

/** Whether the region's node responds as a primary within two seconds. @throws the abort reason of `signal` */
export async function isReachablePrimary(region: Region, cluster: Cluster, signal: AbortSignal): Promise<boolean> {
  return (await awaitWithTimeout(isPrimary(region, cluster), primaryTimeoutMs, signal)) === true
}

/**
 * @returns the LSN rewound to; null if pg_rewind failed or found nothing to do, which it also does for equal timeline
 * IDs
 */
export async function rewind(
  source: Region,
  cluster: Cluster,
  account: Account,
  log: Log,
  signal: AbortSignal,
): Promise<string | null> {
  const options = [
    `--target-pgdata=${cluster.data}`,
    `--source-server=${conninfo(source, cluster)} dbname=firedrill`,
    `--config-file=${cluster.config}`,
    syncOnce,
  ]
  const { code, output } = await run('pg_rewind', options, cluster, account, signal)
  const rewoundTo = /servers diverged at WAL location ([0-9A-F]+\/[0-9A-F]+) on timeline/.exec(output)?.[1] ?? null
  log.info({ code, output, rewoundTo }, 'pg_rewind ended')
  return code === 0 && !output.includes('no rewind required') ? rewoundTo : null
}

/** @throws Error with pg_basebackup's output if it fails */
export async function baseBackup(
  source: Region,
  cluster: Cluster,
  account: Account,
  signal: AbortSignal,
): Promise<void> {
  const { dataNext } = cluster
  await rm(dataNext, { recursive: true, force: true })
  const options = [
    `--pgdata=${dataNext}`,
    `--dbname=${conninfo(source, cluster)}`,
    '--checkpoint=fast',
    '--wal-method=stream',
    syncOnce,
  ]
  const { code, output } = await run('pg_basebackup', options, cluster, account, signal)
  if (code !== 0) throw new Error(`pg_basebackup from ${source} failed: ${output.trim()}`)
  await replaceCluster(cluster)
}

/** Replaces the data directory with `dataNext`, which must be complete. */
export async function replaceCluster({ folder, data, dataNext, dataPrevious }: Cluster): Promise<void> {
  await rm(dataPrevious, { recursive: true, force: true })
  await rename(data, dataPrevious).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error
  })
  await rename(dataNext, data)
  await syncFolder(folder)
  await rm(dataPrevious, { recursive: true, force: true })
}
