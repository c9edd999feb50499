// Reads the version of a stored file, and migrates its contents in memory (contributing/stored-formats.md).
import { readFile } from 'node:fs/promises'
import type { z } from 'zod'
import { currentVersion, type Format, impliedVersion, migrations } from '#schema/migrations/index.ts'
import { journalsIn } from '#schema/migrations/journals.ts'
import type { StoredJson } from '#schema/migrations/migration.ts'
import { EnvironmentError } from './errors.ts'
import { parseJson } from './parse-json.ts'

export class NewerRelease extends EnvironmentError {}

export interface Upgraded {
  readonly content: unknown
  /** Whether an earlier release wrote the file in another shape. */
  readonly isMigrated: boolean
}

/**
 * Brings a parsed file to the current version, in place. Its schema must still validate the result: a file that a
 * migration cannot convert is returned as far as it got.
 * @param file its name in an error
 * @throws NewerRelease
 */
export function upgrade(format: Format, content: unknown, file: string): Upgraded {
  if (typeof content !== 'object' || content === null) return { content, isMigrated: false }
  const stored = content as StoredJson
  let version = stored['schemaVersion'] ?? impliedVersion
  const current = currentVersion(format)
  if (typeof version === 'number' && version > current)
    throw new NewerRelease(
      `${file} comes from a newer release of firedrill: it has version ${version} of its format, and this release reads up to version ${current}. Upgrade firedrill`,
    )
  let isMigrated = false
  try {
    for (const migration of migrations[format]) {
      if (migration.from !== version || migration.recognizes?.(stored) === false) continue
      isMigrated = true
      migration.migrate(stored)
      if (migration.recognizes !== undefined) continue
      version = migration.from + 1
      for (const part of format === 'journal' ? journalsIn(stored) : [stored]) part['schemaVersion'] = version
    }
  } catch {
    // The file does not have the shape that its version promises. Its schema names the problem better.
  }
  return { content, isMigrated }
}

/** Returns null if the file is missing, only partly written, or of another shape. @throws NewerRelease */
export async function readStoredFile<Value>(
  format: Format,
  path: string,
  shape: z.ZodType<Value>,
): Promise<Value | null> {
  const text = await readFile(path, 'utf8').catch(() => null)
  return shape.safeParse(upgrade(format, parseJson(text), path).content).data ?? null
}
