// Helpers for files and folders.
import { mkdirSync, readFileSync, statSync } from 'node:fs'
import { readFile, rm } from 'node:fs/promises'
import { basename, dirname, isAbsolute, join, relative } from 'node:path'
import type { z } from 'zod'
import { parseJson } from './parse-json.ts'

/** Returns null if the file is missing or unreadable. */
export function tryReadFile(path: string): string | null {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return null
  }
}

/** Returns null if the file is missing, only partly written, or of another shape. */
export async function readJsonFile<Value>(path: string, shape: z.ZodType<Value>): Promise<Value | null> {
  const text = await readFile(path, 'utf8').catch(() => null)
  return shape.safeParse(parseJson(text)).data ?? null
}

/**
 * Creates a folder and its parents if necessary. Node's recursive mkdir loops forever under /proc, where mkdir fails
 * with ENOENT even though the parent exists.
 * @param mode permissions of the created folders
 * @throws the file system error
 */
export function makeFolder(path: string, mode = 0o777): void {
  if (isFolder(path)) return
  const parent = dirname(path)
  if (parent !== path) makeFolder(parent, mode)
  try {
    mkdirSync(path, { mode })
  } catch (error) {
    // Another process may have created it concurrently.
    if (!isFolder(path)) throw error
  }
}

function isFolder(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true
  } catch {
    // For example, a parent is a file. The subsequent mkdir reports the error.
    return false
  }
}

/**
 * Recursively removes the untrusted `name` from `parent` if it exists. Does not follow symbolic links.
 * @throws RangeError if `name` is not a direct child
 */
export async function removeChild(parent: string, name: string): Promise<void> {
  const path = join(parent, name)
  if (name === '' || name === '.' || name === '..' || /[/\\\0]/.test(name))
    throw new RangeError(`cannot remove ${JSON.stringify(name.slice(0, 80))}: invalid folder name`)
  if (dirname(path) !== join(parent) || basename(path) !== name)
    throw new RangeError(`cannot remove ${JSON.stringify(path)}: it is not directly inside ${parent}`)
  await rm(path, { recursive: true, force: true })
}

/** Relative to the working directory, if the path is inside it. */
export function displayPath(path: string): string {
  const inside = relative('.', path)
  return inside.startsWith('..') || isAbsolute(inside) ? path : inside || '.'
}
