// Accesses one local S3 bucket and keeps its change log up to date.
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { finished } from 'node:stream/promises'
import {
  CopyObjectCommand,
  CreateBucketCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListObjectVersionsCommand,
  PutObjectCommand,
  type PutObjectCommandInput,
  type PutObjectCommandOutput,
  PutObjectLockConfigurationCommand,
  type S3Client,
  S3ServiceException,
} from '@aws-sdk/client-s3'
import type { z } from 'zod'
import type { deletedReply } from '#protocol/reference/backups.ts'
import { ConditionVariable } from '#runtime/condition-variable.ts'
import type { Change, ChangeLog } from './changes.ts'

const lockDays = 1
/** Number of recent writes cached in memory. Other regions fetch them immediately, and S3 is several times slower. */
const maxCachedWrites = 64

type ListedVersion = Omit<Change, 'stamp'>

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

  constructor(s3: S3Client, bucket: string, changes: ChangeLog) {
    this.#bucket = bucket
    this.#s3 = s3
    this.changes = changes
  }

  /** Idempotent. @throws Error if the store does not respond */
  async createBucket(): Promise<void> {
    await this.#s3
      .send(new CreateBucketCommand({ Bucket: this.#bucket, ObjectLockEnabledForBucket: true }))
      .catch((error: Error) => {
        if (error.name !== 'BucketAlreadyOwnedByYou') throw error
      })
    const Rule = { DefaultRetention: { Mode: 'COMPLIANCE', Days: lockDays } } as const
    const ObjectLockConfiguration = { ObjectLockEnabled: 'Enabled', Rule } as const
    await this.#s3.send(new PutObjectLockConfigurationCommand({ Bucket: this.#bucket, ObjectLockConfiguration }))
  }

  /** Adds any unlogged versions under `prefix` to the change log. */
  async scan(prefix: string): Promise<void> {
    for (const listed of await this.#list(prefix))
      if (!this.changes.has(listed.key, listed.versionId)) await this.#inTurn(listed.key, () => this.#note(listed))
  }

  async #note(listed: ListedVersion): Promise<void> {
    const { key: Key, versionId: VersionId, etag } = listed
    if (this.changes.has(Key, VersionId)) return
    // A replica that a crash kept out of the log carries its original stamp in its metadata.
    const head =
      etag === null ? null : await this.#s3.send(new HeadObjectCommand({ Bucket: this.#bucket, Key, VersionId }))
    this.#add({ ...listed, stamp: head?.Metadata?.['stamp'] ?? VersionId })
  }

  /** Oldest first. */
  async #list(Prefix: string): Promise<readonly ListedVersion[]> {
    const found: ListedVersion[] = []
    for (let from = {}; ;) {
      const page = await this.#s3.send(new ListObjectVersionsCommand({ Bucket: this.#bucket, Prefix, ...from }))
      for (const { Key: key = '', VersionId: versionId = '', ETag: etag = '', Size: bytes = 0 } of page.Versions ?? [])
        found.push({ key, versionId, etag, bytes })
      for (const { Key: key = '', VersionId: versionId = '' } of page.DeleteMarkers ?? [])
        found.push({ key, versionId, etag: null, bytes: 0 })
      if (page.IsTruncated !== true) return found.sort((left, right) => (left.versionId < right.versionId ? -1 : 1))
      from = { KeyMarker: page.NextKeyMarker, VersionIdMarker: page.NextVersionIdMarker }
    }
  }

  async read({ key: Key, versionId: VersionId }: Pick<Change, 'key' | 'versionId'>): Promise<Readable | Buffer> {
    const written = this.#written.get(VersionId)
    if (written !== undefined) return written
    return (await this.#s3.send(new GetObjectCommand({ Bucket: this.#bucket, Key, VersionId }))).Body as Readable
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

  /** Stores and logs a new version. @throws Error if S3 rejects it */
  async write(Key: string, Body: Buffer): Promise<void> {
    await this.#inTurn(Key, async () => {
      const { VersionId: versionId = '', ETag: etag = '' } = await this.#put({ Bucket: this.#bucket, Key, Body })
      this.#written.set(versionId, Body)
      if (this.#written.size > maxCachedWrites) this.#written.delete(this.#written.keys().next().value ?? '')
      this.#add({ key: Key, versionId, stamp: versionId, etag, bytes: Body.length })
    })
  }

  /**
   * Stores a version from another region, unless this store already has it or a newer one.
   * @throws Error if the download or the upload fails; `BadDigest` on a checksum mismatch
   */
  async copy(theirs: Change, content: () => Promise<Readable | Buffer>): Promise<void> {
    const { key: Key, etag, bytes: ContentLength, stamp } = theirs
    await this.#inTurn(Key, async () => {
      if (!this.changes.wants(theirs)) return
      // The ETag of a multipart upload is not an MD5 of the content.
      const md5 = /^"?([\da-f]{32})"?$/.exec(etag ?? '')?.[1]
      const ContentMD5 = md5 === undefined ? undefined : Buffer.from(md5, 'hex').toString('base64')
      const written = { Bucket: this.#bucket, Key, ContentLength, ContentMD5, Metadata: { stamp } }
      const { VersionId: versionId = '' } =
        etag === null
          ? await this.#s3.send(new DeleteObjectCommand({ Bucket: this.#bucket, Key }))
          : await this.#put({ ...written, Body: await content() })
      this.#add({ ...theirs, versionId })
    })
  }

  /** Aborts the upload if the body stream fails, because the S3 client would otherwise wait forever. */
  async #put(input: PutObjectCommandInput): Promise<PutObjectCommandOutput> {
    const broken = new AbortController()
    if (input.Body instanceof Readable) finished(input.Body).catch((error: unknown) => broken.abort(error))
    return this.#s3.send(new PutObjectCommand(input), { abortSignal: broken.signal })
  }

  /** Simulates ransomware: tries to delete every version permanently, then deletes every key. */
  async deleteAll(): Promise<void> {
    const versions = (await this.#list('')).filter(({ etag }) => etag !== null)
    for (const { key: Key, versionId: VersionId } of versions)
      await this.#s3.send(new DeleteObjectCommand({ Bucket: this.#bucket, Key, VersionId })).catch((error: unknown) => {
        // Object Lock is expected to reject the deletion.
        if (!(error instanceof S3ServiceException) || error.$fault !== 'client') throw error
      })
    const keys = new Set(versions.map(({ key }) => key))
    for (const Key of keys) await this.#s3.send(new DeleteObjectCommand({ Bucket: this.#bucket, Key }))
    await this.scan('')
  }

  /** Counts deleted keys and how many are recoverable. Queries S3, because the log does not record permanent deletions. */
  async countDeleted(since: string): Promise<z.infer<typeof deletedReply>> {
    const deleted = this.#deletedSince(since)
    const existingVersions = new Set(
      deleted.length === 0 ? [] : (await this.#list('')).map(({ versionId }) => versionId),
    )
    return { keys: deleted.length, kept: deleted.filter(({ versionId }) => existingVersions.has(versionId)).length }
  }

  /** Last content version of each key that was deleted after the stamp `since`. */
  #deletedSince(since: string): readonly Change[] {
    return this.changes.keys().flatMap((key) => {
      const versions = this.changes.versionsOf(key)
      const last = versions.findLastIndex(({ etag }) => etag !== null)
      // Use the first delete marker, so that a key that was already deleted before `since` stays deleted.
      const [content, marker] = [versions[last], versions[last + 1]]
      return content !== undefined && marker !== undefined && marker.stamp > since ? [content] : []
    })
  }

  /** Restores keys deleted after `since` as new versions, which replicate normally. */
  async undelete(since: string): Promise<void> {
    await this.scan('')
    const deleted = this.#deletedSince(since)
    for (const { key: Key, versionId } of deleted) {
      const CopySource = `${this.#bucket}/${Key}?versionId=${versionId}`
      await this.#s3.send(
        new CopyObjectCommand({ Bucket: this.#bucket, Key, CopySource, MetadataDirective: 'REPLACE' }),
      )
    }
    await this.scan('')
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
