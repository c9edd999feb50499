// Reads and verifies one pgBackRest repository on the store's disk. Each object version is read once.
import { createHash, hash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { zstdDecompressSync } from 'node:zlib'
import { type ListedBackup, repositoryOf } from '#services/shared/reference/backups.ts'
import { epochManifest } from '#services/shared/reference/recovery.ts'
import { segmentBytes, segmentNumber } from '#services/shared/reference/wal.ts'
import type { Repository } from './core/lineage.ts'
import { type Checksum, parseBackupInfo, parseBackupManifest, parseSystem } from './core/repository-files.ts'
import { readSegment, type Segment } from './core/wal-segment.ts'

/** The current version of an object. */
export interface RepositoryObject {
  readonly key: string
  readonly versionId: string
  readonly path: string
}

export const manifestKey = (dataSet: string, epoch: number): string => `${repositoryOf(dataSet, epoch)}/epoch.json`

async function readSegmentFile(
  path: string,
  name: string,
  sha1: string,
): Promise<ReturnType<typeof readSegment> | null> {
  const content = zstdDecompressSync(await readFile(path), {
    maxOutputLength: segmentBytes,
    chunkSize: segmentBytes + 1,
  })
  return hash('sha1', content) === sha1 ? { ...readSegment(content, segmentNumber(name)), sha1 } : null
}

const rangeKey = ({ start, end }: Checksum): string => `${start}-${end}`

/** Streams the file, which can be as large as a table. @returns the SHA-1 for each `rangeKey` */
async function hashRanges(path: string, checksums: readonly Checksum[]): Promise<[string, string][]> {
  const ranges = checksums.map((checksum) => ({ ...checksum, actual: createHash('sha1') }))
  let at = 0
  for await (const chunk of createReadStream(path) as AsyncIterable<Buffer>) {
    for (const { start, end, actual } of ranges)
      if (end > at && start < at + chunk.length) actual.update(chunk.subarray(Math.max(0, start - at), end - at))
    at += chunk.length
  }
  return ranges.map((range) => [rangeKey(range), range.actual.digest('hex')])
}

export class RepositoryReader {
  readonly #dataSet: string
  readonly #epoch: number
  #objects = new Map<string, RepositoryObject>()
  /** Parsed contents and hashes by key. Errors are not cached, but mismatches are: a version never changes. */
  readonly #cache = new Map<string, { readonly versionId: string | undefined; readonly values: Map<string, unknown> }>()

  constructor(dataSet: string, epoch: number) {
    this.#dataSet = dataSet
    this.#epoch = epoch
  }

  /** Calls must not overlap. */
  async read(objects: readonly RepositoryObject[]): Promise<Repository> {
    const epoch = this.#epoch
    this.#objects = new Map(objects.map((object) => [object.key, object]))
    for (const [key, { versionId }] of this.#cache)
      if (this.#objects.get(key)?.versionId !== versionId) this.#cache.delete(key)
    const manifest = await this.#text(manifestKey(this.#dataSet, epoch), (text) =>
      epochManifest.parse(JSON.parse(text)),
    )
    const system = await this.#text(this.#key('archive', 'archive.info'), parseSystem)
    const listed = await this.#text(this.#key('backup', 'backup.info'), (text) => parseBackupInfo(text, epoch))
    const backups: ListedBackup[] = []
    for (const backup of listed ?? []) backups.push({ ...backup, error: await this.#verifyBackup(backup.label) })
    const isForeign = manifest !== null && system !== Number(manifest.system)
    const wal = await this.#readWal(isForeign ? null : system)
    const unusable = [
      ...(system === null || isForeign ? ['archive.info'] : []),
      ...(listed === null ? ['backup.info'] : []),
    ]
    // A repository without WAL may still be under construction.
    const errors = (wal.segments.size === 0 ? [] : unusable).map(
      (name) => `${name} of epoch ${epoch} is missing, corrupt or from another database`,
    )
    return { epoch, manifest, backups, ...wal, errors }
  }

  /** @param system null if archive.info is unusable, in which case pgBackRest cannot fetch any file */
  async #readWal(system: number | null): Promise<Pick<Repository, 'segments' | 'historyFiles'>> {
    const segments = new Map<string, Segment | null>()
    const historyFiles = new Set<string>()
    for (const key of this.#objects.keys()) {
      const [, history] = /\/([\dA-F]{8}\.history)$/.exec(key) ?? []
      if (
        history !== undefined &&
        system !== null &&
        (await this.#text(key, (text) => /^\s*\d+\t/.test(text))) === true
      )
        historyFiles.add(history)
      const [, name, sha1 = ''] = /\/([\dA-F]{24}(?:\.partial)?)-([\da-f]{40})\.zst$/.exec(key) ?? []
      if (name === undefined) continue
      const segment = await this.#load(key, (path) => readSegmentFile(path, name, sha1))
      // pgBackRest refuses to fetch a segment that is stored with two checksums.
      segments.set(name, segment?.system === system && !segments.has(name) ? segment : null)
    }
    return { segments, historyFiles }
  }

  /** @returns the first problem; null if all files are intact */
  async #verifyBackup(label: string): Promise<string | null> {
    const files = await this.#text(this.#key('backup', `${label}/backup.manifest`), (text) =>
      parseBackupManifest(text, label),
    )
    if (files === null) return `${label}/backup.manifest is missing or corrupt`
    for (const [name, checksums] of files)
      if (!(await this.#matchesChecksums(this.#key('backup', name), checksums)))
        return `${name} is missing or fails its checksum`
    return null
  }

  async #matchesChecksums(key: string, checksums: readonly Checksum[]): Promise<boolean> {
    const path = this.#objects.get(key)?.path
    if (path === undefined) return false
    const hashes = this.#cached(key)
    const unread = checksums.filter((checksum) => !hashes.has(rangeKey(checksum)))
    if (unread.length > 0)
      for (const [range, sha1] of await hashRanges(path, unread).catch(() => [])) hashes.set(range, sha1)
    return checksums.every((checksum) => hashes.get(rangeKey(checksum)) === checksum.sha1)
  }

  #key(area: 'archive' | 'backup', name: string): string {
    return `${repositoryOf(this.#dataSet, this.#epoch)}/${area}/${this.#dataSet}/${name}`
  }

  /** Falls back to the file's copy, as pgBackRest does. */
  async #text<T>(key: string, parse: (text: string) => T): Promise<T | null> {
    const read = async (path: string): Promise<T> => parse(await readFile(path, 'utf8'))
    return (await this.#load(key, read)) ?? this.#load(`${key}.copy`, read)
  }

  /** Returns null if the object is absent or `read` fails. */
  async #load<T>(key: string, read: (path: string) => Promise<T | null>): Promise<T | null> {
    const path = this.#objects.get(key)?.path
    if (path === undefined) return null
    const values = this.#cached(key)
    try {
      if (!values.has('content')) values.set('content', await read(path))
      return values.get('content') as T | null
    } catch {
      return null
    }
  }

  #cached(key: string): Map<string, unknown> {
    const values = this.#cache.get(key)?.values ?? new Map<string, unknown>()
    this.#cache.set(key, { versionId: this.#objects.get(key)?.versionId, values })
    return values
  }
}
