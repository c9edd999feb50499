// Lists, takes and verifies a data set's backups, and restores lost rows. See docs/explanation/backups.md.
import { z } from 'zod'
import {
  backupReply,
  type BackupReply,
  backupsReply,
  type BackupsReply,
  pointInTimeRestoreReply,
  verifyReply,
  type VerifyReply,
} from '#protocol/reference/backups.ts'
import { portsOf } from '#protocol/reference/data-set.ts'
import type { Region } from '#protocol/sites.ts'
import { refusalReason } from '#runtime/call-refused.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import type { GatewayCall } from '#world/running-world.ts'
import type { DataSetView } from './data-set-view.ts'
import { currentPrimary } from './conditions.ts'
import { queryObjectStore } from './object-stores.ts'
import { readWorldView } from './view-world.ts'

/** Timeout for operations that read or write the whole data set. */
const copyWithinMs = 30 * 60_000

/** Lists the backups of recent epochs, newest first. @throws Error if the store does not respond */
export function listBackups(view: DataSetView, region: Region): Promise<BackupsReply> {
  return queryObjectStore(view.world, region, {
    method: 'GET',
    path: `/backups?dataSet=${view.dataSet.name}`,
    reply: backupsReply,
  })
}

/** @throws Error if the store does not respond */
export function verifyBackups(view: DataSetView, region: Region): Promise<VerifyReply> {
  const path = `/verify?dataSet=${view.dataSet.name}`
  return queryObjectStore(view.world, region, { method: 'POST', path, reply: verifyReply }, copyWithinMs)
}

/** @throws EnvironmentError if the data set has no primary */
export async function primaryOf(view: DataSetView): Promise<Region> {
  const primary = currentPrimary(await readWorldView(view))
  if (primary !== null) return primary
  throw new EnvironmentError(
    `data set ${view.dataSet.name} has no primary; see: ./firedrill status --world ${view.world.name}`,
  )
}

async function callAgent<Shape extends z.ZodType>(
  view: DataSetView,
  region: Region,
  call: Omit<GatewayCall<Shape>, 'timeoutMs'>,
): Promise<z.infer<Shape>> {
  return view.control(`postgres.${region}`, { ...call, timeoutMs: copyWithinMs }).catch((error: unknown) => {
    throw new EnvironmentError(`${refusalReason(error)}; see: ./firedrill backup list --world ${view.world.name}`, {
      cause: error,
    })
  })
}

/** Resolves once the backup is in the primary region's object store. @throws EnvironmentError on failure */
export async function takeBackup(view: DataSetView, type: 'full' | 'incr'): Promise<BackupReply> {
  return callAgent(view, await primaryOf(view), {
    method: 'POST',
    path: '/backup',
    body: { type },
    reply: backupReply,
  })
}

const psql = (port: number): string =>
  `psql -X -q -A -t -v ON_ERROR_STOP=1 -h /var/run/postgresql -p ${port} -U agent -d firedrill`

/** Runs a shell script in a Postgres container and returns its output. @throws EnvironmentError on failure */
async function inPostgres(view: DataSetView, site: Region, script: string, ...args: string[]): Promise<string> {
  const argv = ['bash', '-o', 'pipefail', '-c', script, 'bash', ...args]
  const { exitCode, stdout, stderr } = await view.world.exec({ site, service: 'postgres' }, argv, copyWithinMs)
  if (exitCode !== 0) throw new EnvironmentError(`postgres.${site}: ${stderr.trim().split('\n')[0]}`)
  return stdout.trim()
}

/** Runs SQL as the superuser in one transaction and returns its output. @throws EnvironmentError on failure */
export function runSql(view: DataSetView, region: Region, sql: string): Promise<string> {
  return inPostgres(view, region, `${psql(portsOf(view.dataSet).postgres)} -c "$1"`, sql)
}

/** SQL that restores missing orders from the table `earlier`. It skips orders that were moved to another data set. */
export const insertMissingRowsSql = `INSERT INTO orders SELECT (jsonb_populate_record(NULL::orders, "order")).* FROM earlier
WHERE ("order" ->> 'id')::uuid NOT IN (SELECT id FROM firedrill.moved_orders) ON CONFLICT DO NOTHING`

/**
 * Restores the data as of just before `beforeMs` into a temporary instance, then runs SQL on the primary in one
 * transaction. The restored orders are available to the SQL as JSON in the table `earlier ("order")`.
 * @param beforeMs Unix time in milliseconds
 * @param sqlFor receives the label of the backup that was used
 * @returns the output of the SQL
 * @throws EnvironmentError, without changing anything, if the archive does not cover that time
 */
export async function restoreRows(
  view: DataSetView,
  beforeMs: number,
  sqlFor: (label: string) => string,
): Promise<string> {
  const primary = await primaryOf(view)
  const beside = await callAgent(view, primary, {
    method: 'POST',
    path: '/beside',
    body: { beforeMs },
    reply: pointInTimeRestoreReply,
  })
  try {
    const read = `${psql(beside.port)} -c 'COPY (SELECT to_jsonb(orders) FROM orders) TO STDOUT' > "$copy"`
    const load = `-c 'CREATE TEMPORARY TABLE earlier ("order" jsonb)' -c 'COPY earlier FROM STDIN'`
    const write = `${psql(portsOf(view.dataSet).postgres)} --single-transaction ${load} -c "$1" < "$copy"`
    // Use a file, because a broken pipe would commit a partial copy.
    const script = `copy=$(mktemp); trap 'rm "$copy"' EXIT; ${read} && ${write}`
    return await inPostgres(view, primary, script, sqlFor(beside.label))
  } finally {
    await callAgent(view, primary, { method: 'DELETE', path: '/beside', reply: z.unknown() })
  }
}
