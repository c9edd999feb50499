// Accesses one local S3 bucket, and records its versions in the change log.
import { hash } from 'node:crypto'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { finished } from 'node:stream/promises'
import {
  CreateBucketCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListObjectVersionsCommand,
  PutBucketVersioningCommand,
  PutObjectCommand,
  type PutObjectCommandInput,
  type PutObjectCommandOutput,
  type S3Client,
  S3ServiceException,
} from '@aws-sdk/client-s3'
import { ConditionVariable } from '#util/condition-variable.ts'
import type { BucketFiles } from './bucket-files.ts'
import type { Change, ChangeLog } from './changes.ts'
import type { RepositoryObject } from './repository-reader.ts'

/** Number of recent writes cached in memory. Other regions fetch them immediately, and S3 is several times slower. */
const maxCachedWrites = 64

interface ListedVersion extends Pick<Change, 'key' | 'versionId' | 'bytes'> {
  /** Null for a delete marker. */
  readonly etag: string | null
  readonly isLatest: boolean
}

export type Content = Readable | Buffer

/** The ETag of a multipart upload is not an MD5 of the content. */
const md5OfEtag = (etag: string): string | undefined => /^"?([\da-f]{32})"?$/.exec(etag)?.[1]

/** Returns null if S3 refused the request permanently, and rethrows any other error. */
function nullIfRefused(error: unknown): null {
  if (error instanceof S3ServiceException && error.$fault === 'client' && error.name !== 'RequestTimeTooSkewed')
    return null
  throw error
}

export class ObjectStore {
  readonly changes: ChangeLog
  /** Woken by each change. */
  readonly waiting = new ConditionVariable()
  readonly #s3: S3Client
  readonly #bucket: string
  /** Content of the most recent writes, by version ID. */
  readonly #written = new Map<string, Buffer>()
  /** Last queued operation of each key. Operations on one key run sequentially. */
  readonly #turns = new Map<string, Promise<unknown>>()
  readonly #files: BucketFiles

  constructor(s3: S3Client, files: BucketFiles, changes: ChangeLog) {
    this.#bucket = files.bucket
    this.#files = files
    this.#s3 = s3
    this.changes = changes
  }

  /** Idempotent. @throws Error if the store does not respond */
  async createBucket(): Promise<void> {
    await this.#s3.send(new CreateBucketCommand({ Bucket: this.#bucket })).catch((error: Error) => {
      if (error.name !== 'BucketAlreadyOwnedByYou') throw error
    })
    const VersioningConfiguration = { Status: 'Enabled' } as const
    await this.#s3.send(new PutBucketVersioningCommand({ Bucket: this.#bucket, VersioningConfiguration }))
  }

  /** Changes whenever the result of `list` does. */
  get revision(): number {
    return this.changes.totals.versions
  }

  /** The current objects under `prefix`. */
  list(prefix: string): readonly RepositoryObject[] {
    return this.changes
      .liveKeys(prefix)
      .flatMap((key) => this.changes.live(key) ?? [])
      .map(({ key, versionId }) => ({ key, versionId, path: this.#files.path(key) }))
  }

  /** Logs the writes and deletions for which no S3 notification arrived. */
  async scan(): Promise<void> {
    for (const { key, versionId, isLatest } of await this.#listVersions(''))
      if (isLatest && !this.changes.has(key, versionId)) await this.notice(key)
  }

  /** Logs a write or deletion by an S3 client. The files of a backup are logged in order, without delaying WAL. */
  notice(key: string): Promise<void> {
    const folder = `/${key.split('/', 3).join('/')}`
    return this.#inTurn(folder, () => this.#inTurn(key, () => this.#logLatest(key)))
  }

  /** Ignores noncurrent versions, because only the gateway's wall clock could order them. */
  async #logLatest(key: string): Promise<void> {
    const latest = (await this.#listVersions(key)).find((version) => version.key === key && version.isLatest)
    // A file that did not come through S3 has the version ID "null".
    if (latest === undefined || latest.versionId === 'null' || this.changes.has(key, latest.versionId)) return
    const { versionId, etag, bytes } = latest
    const md5 = etag === null ? null : (md5OfEtag(etag) ?? (await this.#files.md5(key)) ?? '')
    // A replica that a crash kept out of the log carries its original stamp in its metadata.
    const head = new HeadObjectCommand({ Bucket: this.#bucket, Key: key, VersionId: versionId })
    const original = etag === null ? undefined : (await this.#s3.send(head)).Metadata?.['stamp']
    if (etag !== null) await this.#files.sync(key)
    this.#add({ key, versionId, stamp: original ?? this.changes.nextStamp(versionId), md5, bytes })
  }

  async #listVersions(Prefix: string): Promise<readonly ListedVersion[]> {
    const found: ListedVersion[] = []
    for (let from = {}; ;) {
      const page = await this.#s3.send(new ListObjectVersionsCommand({ Bucket: this.#bucket, Prefix, ...from }))
      const markers = (page.DeleteMarkers ?? []).map((marker) => ({ ...marker, ETag: null, Size: 0 }))
      for (const { Key = '', VersionId = '', ETag = '', Size = 0, IsLatest } of [...(page.Versions ?? []), ...markers])
        found.push({ key: Key, versionId: VersionId, etag: ETag, bytes: Size, isLatest: IsLatest === true })
      if (page.IsTruncated !== true) return found
      from = { KeyMarker: page.NextKeyMarker, VersionIdMarker: page.NextVersionIdMarker }
    }
  }

  /** Reads any version of the key that was stored with this checksum, or returns null. The caller must verify it. */
  async read({ key: Key, md5 }: Pick<Change, 'key' | 'md5'>): Promise<Content | null> {
    const candidates = this.changes.versionsOf(Key).filter((version) => version.md5 === md5)
    for (const { versionId: VersionId, bytes } of candidates.toReversed()) {
      const written = this.#written.get(VersionId)
      if (written !== undefined) return written
      const command = new GetObjectCommand({ Bucket: this.#bucket, Key, VersionId })
      const found = await this.#s3.send(command).catch(nullIfRefused)
      if (!(found?.Body instanceof Readable)) continue
      if (found.ContentLength === bytes) return found.Body
      found.Body.destroy()
    }
    return null
  }

  /** Returns null if the key does not exist or was deleted. */
  async current(Key: string): Promise<Buffer | null> {
    try {
      return await buffer((await this.#s3.send(new GetObjectCommand({ Bucket: this.#bucket, Key }))).Body as Readable)
    } catch (error) {
      if (error instanceof S3ServiceException && error.name === 'NoSuchKey') return null
      throw error
    }
  }

  /** Stores and logs a new version, unless the current one is intact and has this content. @throws Error if S3 rejects it */
  async write(Key: string, Body: Buffer): Promise<void> {
    await this.#inTurn(Key, async () => {
      const md5 = hash('md5', Body)
      if (this.changes.live(Key)?.md5 === md5 && (await this.#files.md5(Key)) === md5) return
      const { VersionId: versionId = '' } = await this.#put({ Bucket: this.#bucket, Key, Body })
      this.#written.set(versionId, Body)
      if (this.#written.size > maxCachedWrites) this.#written.delete(this.#written.keys().next().value ?? '')
      const version = { key: Key, versionId, md5, bytes: Body.length }
      this.#add({ ...version, stamp: this.changes.nextStamp(versionId) })
    })
  }

  /**
   * Stores a version if it is newer than the local one. Skips it if its content is missing or corrupt, because another
   * store may still supply it.
   * @throws Error if the download or the upload is interrupted
   */
  async copy(version: Change, fetch: () => Promise<Content | null>): Promise<void> {
    const { key } = version
    await this.#inTurn(key, async () => {
      // Do not overwrite an unlogged local write.
      if (this.changes.isNewer(version) && this.#files.has(key)) await this.#logLatest(key)
      if (!this.changes.isNewer(version)) return
      if (version.md5 === null) {
        const { VersionId = '' } = await this.#s3.send(new DeleteObjectCommand({ Bucket: this.#bucket, Key: key }))
        return this.#add({ ...version, versionId: VersionId })
      }
      const content = await fetch()
      if (content !== null) await this.#storeIfIntact(version, content)
    })
  }

  async #storeIfIntact({ key, stamp, md5, bytes }: Change, Body: Content): Promise<void> {
    const ContentMD5 = Buffer.from(md5 ?? '', 'hex').toString('base64')
    try {
      const input = { Bucket: this.#bucket, Key: key, Body, ContentLength: bytes, ContentMD5, Metadata: { stamp } }
      const { VersionId: versionId = '' } = await this.#put(input)
      this.#add({ key, versionId, stamp, md5, bytes })
    } catch (error) {
      const isCorrupt = error instanceof Error && error.name === 'BadDigest'
      if (!isCorrupt) throw error
    }
  }

  /** Aborts the upload if the body stream fails, because the S3 client would otherwise wait forever. */
  async #put(input: PutObjectCommandInput & { readonly Key: string }): Promise<PutObjectCommandOutput> {
    const broken = new AbortController()
    if (input.Body instanceof Readable) finished(input.Body).catch((error: unknown) => broken.abort(error))
    const output = await this.#s3.send(new PutObjectCommand(input), { abortSignal: broken.signal })
    await this.#files.sync(input.Key)
    return output
  }

  #add(added: Change): void {
    this.changes.add(added)
    this.waiting.wake()
  }

  async #inTurn(key: string, work: () => Promise<void>): Promise<void> {
    const done = (this.#turns.get(key) ?? Promise.resolve()).then(work, work)
    this.#turns.set(key, done)
    try {
      await done
    } finally {
      if (this.#turns.get(key) === done) this.#turns.delete(key)
    }
  }
}
