import { homedir } from 'node:os'

/** Returns null if the user has no home folder, which is common in containers. */
export function homeFolder(): string | null {
  try {
    return homedir()
  } catch {
    return null
  }
}
