// The ledger of this user's runs that may have test data in an external system. A failure to write it does not stop a
// run: `firedrill cleanup` keeps the data of any run that is not listed, so a missing entry is safe.
import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { z } from 'zod'
import { withVersion } from '#schema/migrations/index.ts'
import { readStoredFile } from '#util/stored-file.ts'
import { firedrill, userFolder } from '#world/host/checkout.ts'
import { inspectFileLock, tryLock } from '#world/host/process-lock.ts'
import { shellQuote } from '#util/shell-quote.ts'

const runEntry = z.object({
  /** The folder of a watch that needs its data for the final read. */
  unfinishedIn: z.string().optional(),
  /** Set if `cleanup` removed the data of an unfinished watch. A final read would then report false losses. */
  isRemoved: z.literal(true).optional(),
})
export type RunEntry = z.infer<typeof runEntry>

const runsFolder = join(userFolder('XDG_STATE_HOME', '.local/state'), 'runs')
const fileOf = (run: string): string => join(runsFolder, `${run}.json`)
const lockOf = (run: string): string => join(runsFolder, `${run}.lock`)

export const finishCommand = (folder: string): string => `${firedrill} watch URL --finish ${shellQuote(folder)}`

/** Marks the run as running until the result is disposed of, or this process ends. */
export async function registerRun(run: string): Promise<AsyncDisposable | null> {
  const attempt = await tryLock(lockOf(run), 'run').catch(() => null)
  return attempt?.taken ? attempt.lock : null
}

export async function isRunning(run: string): Promise<boolean> {
  return (await inspectFileLock(lockOf(run))).state === 'held'
}

export const readRunEntry = (run: string): Promise<RunEntry | null> =>
  readStoredFile('run-entry', fileOf(run), runEntry)

/** The runs that ended without removing their data, and no longer need it. */
export async function listAbandonedRuns(): Promise<readonly string[]> {
  const abandoned: string[] = []
  for (const file of await readdir(runsFolder).catch(() => [])) {
    const run = basename(file, '.json')
    const entry = run === file ? null : await readRunEntry(run)
    if (entry !== null && entry.unfinishedIn === undefined && !entry.isRemoved && !(await isRunning(run)))
      abandoned.push(run)
  }
  return abandoned
}

export function writeRunEntry(run: string, entry: RunEntry): void {
  try {
    mkdirSync(runsFolder, { recursive: true })
    writeFileSync(`${fileOf(run)}.new`, JSON.stringify(withVersion('run-entry', entry)))
    renameSync(`${fileOf(run)}.new`, fileOf(run))
  } catch {
    // Remove the outdated entry, which could make `firedrill cleanup` delete the data of an unfinished watch.
    removeRunEntry(run)
  }
}

export function removeRunEntry(run: string): void {
  try {
    rmSync(fileOf(run))
    rmSync(lockOf(run))
  } catch {
    // The run has no entry, or its lock was released.
  }
}
