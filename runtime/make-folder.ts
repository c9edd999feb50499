import { mkdirSync, statSync } from 'node:fs'
import { dirname } from 'node:path'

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
