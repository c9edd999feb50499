// Parses pgBackRest's metadata (repository format 5): INI files whose values are JSON. All functions throw on bad input.
import { z } from 'zod'
import { type Backup, backup } from '#services/shared/reference/backups.ts'

const jsonObject = z.record(z.string(), z.unknown())
const manifestEntry = z.object({
  size: z.number(),
  /** Label of the ancestor that has the file. */
  reference: z.string().optional(),
  /** Bundle id, and the offset in it. */
  bni: z.number().optional(),
  bno: z.number().default(0),
  'repo-size': z.number().optional(),
  /** SHA-1 of the stored bytes. */
  rck: z.string().optional(),
})

/** The checksum of a byte range of a stored file. `end` is exclusive. */
export interface Checksum {
  readonly start: number
  readonly end: number
  readonly sha1: string
}

function section(text: string, name: string): Record<string, unknown> {
  if (!text.includes('\nbackrest-checksum=')) throw new Error('the file is incomplete')
  const body = text.split(`\n[${name}]\n`)[1]?.split('\n\n')[0] ?? ''
  return Object.fromEntries(
    body.matchAll(/^(.+?)=(.*)$/gm).map(([, key = '', value = '']) => [key, JSON.parse(value) as unknown]),
  )
}

/** @param text archive.info or backup.info */
export const parseSystem = (text: string): number => z.number().parse(section(text, 'db')['db-system-id'])

export function parseBackupInfo(text: string, epoch: number): Backup[] {
  const system = parseSystem(text)
  return Object.entries(section(text, 'backup:current')).map(([label, value]) => {
    const entry = jsonObject.parse(value)
    return backup.parse({
      epoch,
      label,
      system,
      bytes: entry['backup-info-size'],
      walFrom: entry['backup-archive-start'],
      walTo: entry['backup-archive-stop'],
      stopLsn: entry['backup-lsn-stop'],
    })
  })
}

/** The stored files that a restore reads, including those of ancestors. Each path starts with a backup label. */
export function parseBackupManifest(text: string, label: string): Map<string, Checksum[]> {
  const files = new Map<string, Checksum[]>()
  for (const [name, value] of Object.entries(section(text, 'target:file'))) {
    const { size, reference = label, bni, bno, 'repo-size': bytes = size, rck = '' } = manifestEntry.parse(value)
    if (size === 0) continue
    const path = bni === undefined ? `${reference}/${name}.zst` : `${reference}/bundle/${bni}`
    if (!files.has(path)) files.set(path, [])
    files.get(path)?.push({ start: bno, end: bno + bytes, sha1: rck })
  }
  return files
}
