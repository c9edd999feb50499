// Removes a folder with an untrusted name, preventing path traversal.
import { rm } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'

/**
 * Recursively removes `name` from `parent` if it exists. Does not follow symbolic links.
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
