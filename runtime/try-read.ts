import { readFileSync } from 'node:fs'

/** Returns null if the file is missing or unreadable. */
export function tryReadFile(path: string): string | null {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return null
  }
}
