// Restores a data directory from the region's object store: a backup plus all WAL archived after it.
import { readdir, rm, writeFile } from 'node:fs/promises'
import { type Backup, hasEndedBy } from '#protocol/reference/backups.ts'
import { messageOf } from '#runtime/message-of.ts'
import { PgbackrestFailed } from '#runtime/pgbackrest.ts'
import { segmentAfter } from './core/wal-files.ts'
import type { BackupStore } from './backup-store.ts'

const segmentsAtOnce = 4
/** pgBackRest exit codes that mark the end of the usable archive: file not found (1) and invalid format (29). */
const archiveEnds: ReadonlySet<number | null> = new Set([1, 29])

export interface RestoreResult {
  readonly backup: Backup
  readonly segments: number
}

export interface RestoreOptions {
  readonly store: BackupStore
  /** Target directory. Deleted before the restore and after a failure. */
  readonly into: string
  /** The system identifier that every node of the data set has. */
  readonly system: string
  /** Use only backups that finished by this time (Unix time in ms). */
  readonly beforeMs?: number
  /** Called for each unusable backup, before the next older one is tried. */
  readonly refused: (backup: Backup, why: string) => void
  readonly signal: AbortSignal
}

/** @throws Error that says why no backup could be used; the reason of `signal` */
export async function restoreNewest(options: RestoreOptions): Promise<RestoreResult> {
  const { store, into, beforeMs = Number.POSITIVE_INFINITY, signal } = options
  const { backups, troubles } = await store.backups()
  const reasons = [...troubles]
  for (const backup of backups.filter((each) => hasEndedBy(each, beforeMs)))
    try {
      return { backup, segments: await restoreOne(options, backup) }
    } catch (error) {
      await rm(into, { recursive: true, force: true })
      signal.throwIfAborted()
      options.refused(backup, messageOf(error))
      reasons.push(`${backup.label}: ${messageOf(error)}`)
    }
  const oldest = backups.at(-1)
  const none =
    oldest === undefined ? 'the store has none' : `the oldest ended at ${new Date(oldest.endedMs).toISOString()}`
  const wanted = Number.isFinite(beforeMs) ? `from before ${new Date(beforeMs).toISOString()}` : 'that can be restored'
  throw new Error(`found no backup ${wanted} in ${store.host}: ${reasons.slice(0, 3).join('; ') || none}`)
}

/** @returns the number of WAL segments fetched */
async function restoreOne({ store, into, system, signal }: RestoreOptions, backup: Backup): Promise<number> {
  const { epoch, label, walFrom, walTo } = backup
  if (backup.system !== Number(system)) throw new Error('it has a different system identifier')
  const run = (...argv: readonly string[]): Promise<string> =>
    store.run(epoch, [...argv, `--pg1-path=${into}`], { signal, isUrgent: true })
  const fetch = (name: string): Promise<boolean> =>
    run('archive-get', name, `${into}/pg_wal/${name}`).then(
      () => true,
      (error: unknown) => {
        if (error instanceof PgbackrestFailed && archiveEnds.has(error.exitCode)) return false
        throw error
      },
    )
  await rm(into, { recursive: true, force: true })
  await run('restore', `--set=${label}`, '--type=none', '--process-max=2', '--job-retry=0')
  const timeline = `${walFrom.slice(0, 8)}.history`
  if (!(await fetch(timeline))) throw new Error(`the archive lacks ${timeline}`)
  const names = await fetchInOrder(walFrom, fetch)
  if (!names.includes(walTo)) throw new Error(`the archive lacks WAL that it needs, from ${walFrom} to ${walTo}`)
  await keepOnly(`${into}/pg_wal`, [timeline, ...names])
  return names.length
}

/** Fetches consecutive segments until one is missing. */
async function fetchInOrder(first: string, fetch: (name: string) => Promise<boolean>): Promise<readonly string[]> {
  const names: string[] = []
  for (;;) {
    const next = Array.from({ length: segmentsAtOnce }, (_, index) => segmentAfter(first, names.length + index))
    const missing = (await Promise.all(next.map(fetch))).indexOf(false)
    names.push(...next.slice(0, missing === -1 ? undefined : missing))
    if (missing !== -1) return names
  }
}

/** Deletes segments beyond a gap. Marks the rest as archived, so that they are not uploaded again after a promotion. */
async function keepOnly(folder: string, names: readonly string[]): Promise<void> {
  const namesToKeep = new Set(names)
  for (const entry of await readdir(folder, { withFileTypes: true }))
    if (entry.isFile() && !namesToKeep.has(entry.name)) await rm(`${folder}/${entry.name}`)
  for (const name of names) await writeFile(`${folder}/archive_status/${name}.done`, '', { mode: 0o644 })
}
