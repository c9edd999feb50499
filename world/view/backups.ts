// What an operator does with the backups of a data set: lists, takes and verifies them, and brings lost rows back (docs/explanation/backups.md).
import { z } from 'zod'
import {
  backupReply,
  type BackupReply,
  backupsReply,
  type BackupsReply,
  besideReply,
  verifyReply,
  type VerifyReply,
} from '#protocol/backups.ts'
import { portsOf } from '#protocol/data-set.ts'
import type { Region } from '#protocol/sites.ts'
import { reasonGiven } from '#runtime/call-refused.ts'
import { EnvironmentError } from '../host/environment-error.ts'
import type { GatewayCall, RunningWorld } from '../running-world.ts'
import { currentPrimary } from './conditions.ts'
import { askStore } from './object-stores.ts'
import { viewWorld } from './view-world.ts'

/** Of what reads or writes all the data. */
const copyWithinMs = 30 * 60_000

/** Of the last epochs, the newest first. @throws Error if the store does not answer */
export function listBackups(world: RunningWorld, region: Region): Promise<BackupsReply> {
  return askStore(world, region, { method: 'GET', path: `/backups?dataSet=${world.dataSet.name}`, reply: backupsReply })
}

/** @throws Error if the store does not answer */
export function verifyBackups(world: RunningWorld, region: Region): Promise<VerifyReply> {
  const path = `/verify?dataSet=${world.dataSet.name}`
  return askStore(world, region, { method: 'POST', path, reply: verifyReply }, copyWithinMs)
}

/** @throws EnvironmentError if there is none */
export async function primaryOf(world: RunningWorld): Promise<Region> {
  const primary = currentPrimary(await viewWorld(world))
  if (primary !== null) return primary
  throw new EnvironmentError(
    `expected a primary of ${world.dataSet.name}, saw none; see: ./firedrill status --world ${world.name}`,
  )
}

async function orderAgent<Shape extends z.ZodType>(
  world: RunningWorld,
  region: Region,
  call: Omit<GatewayCall<Shape>, 'timeoutMs'>,
): Promise<z.infer<Shape>> {
  return world.gateway.control(`postgres.${region}`, { ...call, timeoutMs: copyWithinMs }).catch((error: unknown) => {
    throw new EnvironmentError(`${reasonGiven(error)}; see: ./firedrill backup list --world ${world.name}`, {
      cause: error,
    })
  })
}

/** Returns once it is in the store of the primary's region. @throws EnvironmentError with the reason */
export async function takeBackup(world: RunningWorld, type: 'full' | 'incr'): Promise<BackupReply> {
  return orderAgent(world, await primaryOf(world), {
    method: 'POST',
    path: '/backup',
    body: { type },
    reply: backupReply,
  })
}

const psql = (port: number): string =>
  `psql -X -q -A -t -v ON_ERROR_STOP=1 -h /var/run/postgresql -p ${port} -U agent -d firedrill`

/** @returns what it printed @throws EnvironmentError with Postgres's words */
async function inPostgres(world: RunningWorld, site: Region, script: string, ...words: string[]): Promise<string> {
  const argv = ['bash', '-o', 'pipefail', '-c', script, 'bash', ...words]
  const { exitCode, stdout, stderr } = await world.exec({ site, service: 'postgres' }, argv, copyWithinMs)
  if (exitCode !== 0) throw new EnvironmentError(`postgres.${site}: ${stderr.trim().split('\n')[0]}`)
  return stdout.trim()
}

/** As the superuser, in one transaction. @returns what it has selected @throws EnvironmentError with Postgres's words */
export function runSql(world: RunningWorld, region: Region, sql: string): Promise<string> {
  return inPostgres(world, region, `${psql(portsOf(world.dataSet).postgres)} -c "$1"`, sql)
}

/** SQL that inserts the orders that are missing, and counts them. Those that are there stay as they are, and those that have moved stay away. */
export const insertMissing = `INSERT INTO orders SELECT (jsonb_populate_record(NULL::orders, "order")).* FROM earlier
WHERE ("order" ->> 'id')::uuid NOT IN (SELECT id FROM firedrill.moved_orders) ON CONFLICT DO NOTHING`

/**
 * Restores the data as it was right before a time, beside the primary, and runs SQL on the primary in one transaction. The SQL finds each
 * order of that time as JSON in the table `earlier ("order")`.
 * @param beforeMs since 1970
 * @param sqlFor is given the label of the backup that was used
 * @returns what the SQL has selected
 * @throws EnvironmentError if the archive does not reach that time; nothing is changed then, and nothing is left
 */
export async function bringBack(
  world: RunningWorld,
  beforeMs: number,
  sqlFor: (label: string) => string,
): Promise<string> {
  const primary = await primaryOf(world)
  const beside = await orderAgent(world, primary, {
    method: 'POST',
    path: '/beside',
    body: { beforeMs },
    reply: besideReply,
  })
  try {
    const read = `${psql(beside.port)} -c 'COPY (SELECT to_jsonb(orders) FROM orders) TO STDOUT' > "$copy"`
    const load = `-c 'CREATE TEMPORARY TABLE earlier ("order" jsonb)' -c 'COPY earlier FROM STDIN'`
    const write = `${psql(portsOf(world.dataSet).postgres)} --single-transaction ${load} -c "$1" < "$copy"`
    // By a file: half of a pipe would be committed as if it were all.
    const script = `copy=$(mktemp); trap 'rm "$copy"' EXIT; ${read} && ${write}`
    return await inPostgres(world, primary, script, sqlFor(beside.label))
  } finally {
    await orderAgent(world, primary, { method: 'DELETE', path: '/beside', reply: z.unknown() })
  }
}
