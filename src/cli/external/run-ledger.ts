// The ledger of this user's runs that may have data in an external system. `firedrill cleanup` spares every run that
// it does not list, so a state folder that cannot be written does no harm, and is no reason to stop a run.
import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { z } from 'zod'
import { readJsonFile } from '#util/files.ts'
import { firedrill, runsFolder } from '#world/host/checkout.ts'
import { inspectFileLock, tryLock } from '#world/host/process-lock.ts'
import { shellQuote } from '#util/shell-quote.ts'

const runEntry = z.object({
  /** The folder of a watch that needs its data for the final read. */
  unfinishedIn: z.string().optional(),
  /** The data of such a watch was removed on request, so a final read would report false losses. */
  isRemoved: z.literal(true).optional(),
})
export type RunEntry = z.infer<typeof runEntry>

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

export const readRunEntry = (run: string): Promise<RunEntry | null> => readJsonFile(fileOf(run), runEntry)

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
    writeFileSync(`${fileOf(run)}.new`, JSON.stringify(entry))
    renameSync(`${fileOf(run)}.new`, fileOf(run))
  } catch {
    // An outdated entry could expose an unfinished watch to the cleanup.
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
