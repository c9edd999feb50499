// Lists, takes and verifies a data set's backups. See contributing/protocol.md#backups.
import type { z } from 'zod'
import { backupReply, type BackupReply, backupsReply, type BackupsReply } from '#services/shared/reference/backups.ts'
import { portsOf } from '#services/shared/reference/data-set.ts'
import type { Region } from '#schema/topology/sites.ts'
import { EnvironmentError } from '#util/errors.ts'
import { pollFor } from '#util/wait.ts'
import type { GatewayCall } from '#stacks/plugin.ts'
import { refusalReason } from '#services/shared/reference/refusal.ts'
import { firedrill } from '#stacks/plugin.ts'
import type { DataSetView } from './data-set-view.ts'
import { currentPrimary } from './conditions.ts'
import { queryObjectStore } from './object-stores.ts'
import { readControllersView } from './view-world.ts'

/** Timeout for operations that read or write the whole data set. */
const copyWithinMs = 30 * 60_000
/** Long enough for etcd to elect a leader. */
const recordedWithinMs = 10_000

/** Lists the backups of recent epochs, newest first. @throws Error if the store does not respond */
export function listBackups(view: DataSetView, region: Region): Promise<BackupsReply> {
  return queryObjectStore(view.world, region, {
    method: 'GET',
    path: `/backups?dataSet=${view.dataSet.name}`,
    reply: backupsReply,
  })
}

/** @throws Error if the store does not respond */
export function verifyBackups(view: DataSetView, region: Region): Promise<BackupsReply> {
  const path = `/verify?dataSet=${view.dataSet.name}`
  return queryObjectStore(view.world, region, { method: 'POST', path, reply: backupsReply }, copyWithinMs)
}

/**
 * Waits briefly, because a move completes when the new primary accepts writes, which can be before etcd has recorded it.
 * @throws EnvironmentError if the data set has no primary
 */
export async function primaryOf(view: DataSetView): Promise<Region> {
  const primary = await pollFor(async () => currentPrimary(await readControllersView(view)), recordedWithinMs)
  if (primary !== null) return primary
  throw new EnvironmentError(
    `data set ${view.dataSet.name} has no primary; see: ${firedrill} status --world ${view.world.name}`,
  )
}

/** @throws EnvironmentError whose cause is the error of the call */
export async function callAgent<Shape extends z.ZodType>(
  view: DataSetView,
  region: Region,
  call: Omit<GatewayCall<Shape>, 'timeoutMs'>,
): Promise<z.infer<Shape>> {
  return view.control(`postgres.${region}`, { ...call, timeoutMs: copyWithinMs }).catch((error: unknown) => {
    throw new EnvironmentError(`${refusalReason(error)}; see: ${firedrill} backup list --world ${view.world.name}`, {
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

/** Runs SQL as the superuser in one transaction and returns its output. @throws EnvironmentError on failure */
export async function runSql(view: DataSetView, region: Region, sql: string): Promise<string> {
  const psql = `psql -X -q -A -t -h /var/run/postgresql -p ${portsOf(view.dataSet).postgres} -U agent -d firedrill -c`
  const argv = [...psql.split(' '), sql]
  const { exitCode, stdout, stderr } = await view.world.exec({ site: region, service: 'postgres' }, argv, copyWithinMs)
  if (exitCode !== 0) throw new EnvironmentError(`postgres.${region}: ${stderr.trim().split('\n')[0]}`)
  return stdout.trim()
}
