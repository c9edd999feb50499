// Makes a cluster from the region's object store: a backup, and all WAL that the archive has after it.
import { readdir, rm, writeFile } from 'node:fs/promises'
import { type Backup, hasEndedBy } from '#protocol/backups.ts'
import { messageOf } from '#runtime/message-of.ts'
import { PgbackrestFailed } from '#runtime/pgbackrest.ts'
import { segmentAfter } from './core/wal-files.ts'
import type { OwnStore } from './own-store.ts'

const segmentsAtOnce = 4
/** pgBackRest's exit codes: the archive has no such file; the file is not in the form that its name says. */
const archiveEnds: ReadonlySet<number | null> = new Set([1, 29])

export interface Restored {
  readonly backup: Backup
  readonly segments: number
}

export interface RestoreOptions {
  readonly store: OwnStore
  /** Removed first, and also when it fails. */
  readonly into: string
  /** The system identifier that every node of the data set has. */
  readonly system: string
  /** Only a backup that had ended by then, ms since 1970. */
  readonly beforeMs?: number
  /** Of each backup that can't be used; the one before it is tried. */
  readonly refused: (backup: Backup, why: string) => void
  readonly signal: AbortSignal
}

/** @throws Error that says why no backup could be used; the reason of `signal` */
export async function restoreNewest(options: RestoreOptions): Promise<Restored> {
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
  const none = oldest === undefined ? 'none' : `that the oldest ended at ${new Date(oldest.endedMs).toISOString()}`
  const wanted = Number.isFinite(beforeMs) ? `from before ${new Date(beforeMs).toISOString()}` : 'that can be restored'
  throw new Error(`expected a backup ${wanted} in ${store.host}, saw ${reasons.slice(0, 3).join('; ') || none}`)
}

/** @returns how many segments of WAL it has got */
async function restoreOne({ store, into, system, signal }: RestoreOptions, backup: Backup): Promise<number> {
  const { epoch, label, walFrom, walTo } = backup
  if (backup.system !== Number(system)) throw new Error('it is of another system')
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

/** Up to the first that is missing. */
async function fetchInOrder(first: string, fetch: (name: string) => Promise<boolean>): Promise<readonly string[]> {
  const names: string[] = []
  for (;;) {
    const next = Array.from({ length: segmentsAtOnce }, (_, index) => segmentAfter(first, names.length + index))
    const missing = (await Promise.all(next.map(fetch))).indexOf(false)
    names.push(...next.slice(0, missing === -1 ? undefined : missing))
    if (missing !== -1) return names
  }
}

/** What lies behind a gap is of no use. The rest is marked as archived: a promoted node would else push all of it once more. */
async function keepOnly(folder: string, names: readonly string[]): Promise<void> {
  const kept = new Set(names)
  for (const entry of await readdir(folder, { withFileTypes: true }))
    if (entry.isFile() && !kept.has(entry.name)) await rm(`${folder}/${entry.name}`)
  for (const name of names) await writeFile(`${folder}/archive_status/${name}.done`, '', { mode: 0o644 })
}
