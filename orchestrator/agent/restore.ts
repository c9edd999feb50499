// Builds a data directory from an object store's recovery plan. Its WAL ends where the plan does, so
// Postgres needs no recovery target and cannot replay too far, even after a restart.
import { createHash } from 'node:crypto'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { basename, dirname } from 'node:path'
import { lsnToBigInt } from '#services/shared/reference/epoch.ts'
import type { RecoveryPlan } from '#services/shared/reference/recovery.ts'
import { historyFileName, segmentBytes, segmentNumber } from '#services/shared/reference/wal.ts'
import { messageOf } from '#util/errors.ts'
import type { BackupStore } from './backup-store.ts'
import { recordBoundary } from './core/wal-records.ts'
import { readDiskSpace } from './disk-space.ts'

const filesAtOnce = 4
/** Left free for the live databases on the same disk; equal to `max_wal_size`. */
const reservedBytes = 64 * 2 ** 20

export type RestoreStore = Pick<BackupStore, 'region' | 'host' | 'plan' | 'run'>

export interface PlannedRestore {
  readonly store: RestoreStore
  readonly plan: RecoveryPlan
}

/** Retries, because the workers of a cancelled pgBackRest may still be writing. */
export const removeDirectory = (path: string): Promise<void> =>
  rm(path, { recursive: true, force: true, maxRetries: 10 })

/** The only failure that an older backup can avoid: it needs all the WAL that a newer one does. */
export class BackupUnusable extends Error {}

/** Replaces the directory `into`. @throws BackupUnusable; Error if a WAL file is missing or corrupt, or the disk is full */
export async function executePlan({ store, plan }: PlannedRestore, into: string, signal: AbortSignal): Promise<void> {
  const run = (epoch: number, ...argv: readonly string[]): Promise<string> =>
    store.run(epoch, [...argv, `--pg1-path=${into}`], { signal, isUrgent: true })
  const { epoch, label, bytes } = plan.backup
  await removeDirectory(into)
  const neededBytes = bytes + plan.files.length * segmentBytes + reservedBytes
  if ((await readDiskSpace(dirname(into))).freeBytes < neededBytes)
    throw new Error(`the restore needs ${Math.ceil(neededBytes / 1e6)} MB; free up space on the disk of Postgres`)
  await run(epoch, 'restore', `--set=${label}`, '--type=none', '--process-max=2', '--job-retry=0').catch(
    (error: unknown) => {
      throw new BackupUnusable(messageOf(error), { cause: error })
    },
  )
  const wal = `${into}/pg_wal`
  const remaining = [...plan.files]
  const errors: string[] = []
  const fetchRemaining = async (): Promise<void> => {
    for (let file = remaining.shift(); file !== undefined && errors.length === 0; file = remaining.shift()) {
      const name = file.name.replace('.partial', '')
      try {
        await run(file.epoch, 'archive-get', file.name, `${wal}/${name}`)
        if (!name.endsWith('.history')) await prepareSegment(`${wal}/${name}`, file.sha1, plan.stopLsn)
        // Otherwise it would be archived again after a promotion.
        await writeFile(`${wal}/archive_status/${name}.done`, '', { mode: 0o644 })
      } catch (error) {
        errors.push(`cannot fetch WAL file ${file.name} of epoch ${file.epoch}: ${messageOf(error).split('\n')[0]}`)
      }
    }
  }
  await Promise.all(Array.from({ length: filesAtOnce }, fetchRemaining))
  if (errors.length > 0) throw new Error(errors[0])
  // Postgres searches for the newest timeline by counting up, so a skipped ID needs an empty history file.
  for (let timeline = 2; timeline < plan.timeline; timeline += 1)
    await writeFile(`${wal}/${historyFileName(timeline)}`, '', { flag: 'a', mode: 0o644 })
}

/** Verifies a fetched segment and erases the records that start at or after `stopLsn`. */
async function prepareSegment(path: string, sha1: string | null, stopLsn: string | null): Promise<void> {
  const contents = await readFile(path)
  // archive-get does not verify checksums, and Postgres takes a corrupt record for the end of the WAL.
  if (createHash('sha1').update(contents).digest('hex') !== sha1) throw new Error('its checksum is wrong')
  if (stopLsn === null) return
  const offset = Math.max(0, Number(lsnToBigInt(stopLsn)) - segmentNumber(basename(path)) * segmentBytes)
  const end = recordBoundary(new DataView(contents.buffer, contents.byteOffset, contents.length), offset)
  if (end < segmentBytes) await writeFile(path, contents.fill(0, end))
}
