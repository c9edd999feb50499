// Persists the agent's promise, history and incomplete marker. They must be durable before the agent responds.
import { execFile } from 'node:child_process'
import { open, readFile, rename } from 'node:fs/promises'
import { dirname } from 'node:path'
import { promisify } from 'node:util'
import { z } from 'zod'
import { history } from '#services/shared/reference/epoch.ts'
import { regionName } from '#schema/topology/sites.ts'
import type { PersistedState } from './core/decisions.ts'

const shape = z.strictObject({
  disk: z.string().min(1),
  empty: z.boolean(),
  promised: z.number().int().nonnegative(),
  history,
  begun: z.number().int().nonnegative(),
  restoredIn: z.number().int().positive().optional(),
  incomplete: z.strictObject({ epoch: z.number().int().positive(), primary: regionName }).nullable(),
  ahead: z.strictObject({ epoch: z.number().int().positive(), timeline: z.number().int().positive() }).nullable(),
})

/** Replaces a file atomically and fsyncs both the file and its directory. */
export async function writeDurably(path: string, text: string): Promise<void> {
  const next = `${path}.next`
  const file = await open(next, 'w', 0o644)
  try {
    await file.writeFile(text)
    await file.sync()
  } finally {
    await file.close()
  }
  await rename(next, path)
  await syncFolder(dirname(path))
}

export async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, 'r')
  try {
    await folder.sync()
  } finally {
    await folder.close()
  }
}

/** Faster than syncing each of the thousand files of a cluster. */
export async function syncFileSystem(path: string): Promise<void> {
  await promisify(execFile)('sync', ['--file-system', path])
}

export async function saveState(path: string, state: PersistedState): Promise<void> {
  await writeDurably(path, `${JSON.stringify(state)}\n`)
}

/**
 * @returns null if there is no such file
 * @throws Error if the file is invalid, because a node that has lost its promise must not run
 */
export async function loadState(path: string): Promise<PersistedState | null> {
  let text: string
  try {
    text = await readFile(path, 'utf8')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
    throw error
  }
  try {
    return shape.parse(JSON.parse(text))
  } catch (error) {
    throw new Error(
      `${path} is not a valid node state file (found ${JSON.stringify(text)}); restore it, or give the node a new volume`,
      {
        cause: error,
      },
    )
  }
}
