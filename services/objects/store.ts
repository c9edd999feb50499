// A bucket of the region over S3, and the log of its versions kept equal to it.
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
import type { deletedReply } from '#protocol/backups.ts'
import { Waiting } from '#runtime/waiting.ts'
import type { Change, Changes } from './changes.ts'

const lockDays = 1
/** Every other region asks for a new version at once, and S3 takes several times longer to give it. */
const keptInMemory = 64

type Listed = Omit<Change, 'stamp'>

export class Store {
  readonly changes: Changes
  /** Woken by each change. */
  readonly waiting = new Waiting()
  readonly #s3: S3Client
  readonly #bucket: string
  /** The content of the last versions that `write` has made, by their ids. */
  readonly #written = new Map<string, Buffer>()
  /** By key, the end of what is being done to it. */
  readonly #turns = new Map<string, Promise<unknown>>()

  constructor(s3: S3Client, bucket: string, changes: Changes) {
    this.#bucket = bucket
    this.#s3 = s3
    this.changes = changes
  }

  /** Idempotent. @throws Error if the store does not answer */
  async makeBucket(): Promise<void> {
    await this.#s3
      .send(new CreateBucketCommand({ Bucket: this.#bucket, ObjectLockEnabledForBucket: true }))
      .catch((error: Error) => {
        if (error.name !== 'BucketAlreadyOwnedByYou') throw error
      })
    const Rule = { DefaultRetention: { Mode: 'COMPLIANCE', Days: lockDays } } as const
    const ObjectLockConfiguration = { ObjectLockEnabled: 'Enabled', Rule } as const
    await this.#s3.send(new PutObjectLockConfigurationCommand({ Bucket: this.#bucket, ObjectLockConfiguration }))
  }

  /** Puts the versions below a prefix into the log that it lacks. */
  async notice(prefix: string): Promise<void> {
    for (const listed of await this.#list(prefix))
      if (!this.changes.has(listed.key, listed.versionId)) await this.#inTurn(listed.key, () => this.#note(listed))
  }

  async #note(listed: Listed): Promise<void> {
    const { key: Key, versionId: VersionId, etag } = listed
    if (this.changes.has(Key, VersionId)) return
    // A copy that a crash has kept out of the log has its stamp with it.
    const head =
      etag === null ? null : await this.#s3.send(new HeadObjectCommand({ Bucket: this.#bucket, Key, VersionId }))
    this.#add({ ...listed, stamp: head?.Metadata?.['stamp'] ?? VersionId })
  }

  /** The oldest first. */
  async #list(Prefix: string): Promise<readonly Listed[]> {
    const found: Listed[] = []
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

  /** Null: the key has no content now. */
  async current(Key: string): Promise<Buffer | null> {
    try {
      return await buffer((await this.#s3.send(new GetObjectCommand({ Bucket: this.#bucket, Key }))).Body as Readable)
    } catch (error) {
      if (error instanceof S3ServiceException && error.name === 'NoSuchKey') return null
      throw error
    }
  }

  /** A new version, which is in the log when this returns. @throws Error if the store refuses it */
  async write(Key: string, Body: Buffer): Promise<void> {
    await this.#inTurn(Key, async () => {
      const { VersionId: versionId = '', ETag: etag = '' } = await this.#put({ Bucket: this.#bucket, Key, Body })
      this.#written.set(versionId, Body)
      if (this.#written.size > keptInMemory) this.#written.delete(this.#written.keys().next().value ?? '')
      this.#add({ key: Key, versionId, stamp: versionId, etag, bytes: Body.length })
    })
  }

  /**
   * Takes a version of another store, unless this one has it or a newer one.
   * @throws Error if the content does not come, or the store refuses it: `BadDigest` where it is not what its checksum says
   */
  async copy(theirs: Change, content: () => Promise<Readable | Buffer>): Promise<void> {
    const { key: Key, etag, bytes: ContentLength, stamp } = theirs
    await this.#inTurn(Key, async () => {
      if (!this.changes.wants(theirs)) return
      // That of an object which came in parts is no checksum of its content.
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

  /** The client would wait for ever for the rest of a stream that has broken off. */
  async #put(input: PutObjectCommandInput): Promise<PutObjectCommandOutput> {
    const broken = new AbortController()
    if (input.Body instanceof Readable) finished(input.Body).catch((error: unknown) => broken.abort(error))
    return this.#s3.send(new PutObjectCommand(input), { abortSignal: broken.signal })
  }

  /** As ransomware does it: first each version for good, then each key. */
  async deleteAll(): Promise<void> {
    const versions = (await this.#list('')).filter(({ etag }) => etag !== null)
    for (const { key: Key, versionId: VersionId } of versions)
      await this.#s3.send(new DeleteObjectCommand({ Bucket: this.#bucket, Key, VersionId })).catch((error: unknown) => {
        // The lock refuses it.
        if (!(error instanceof S3ServiceException) || error.$fault !== 'client') throw error
      })
    const keys = new Set(versions.map(({ key }) => key))
    for (const Key of keys) await this.#s3.send(new DeleteObjectCommand({ Bucket: this.#bucket, Key }))
    await this.notice('')
  }

  /** What is kept, the store itself says: the log does not learn of a version that is removed. */
  async countDeleted(since: string): Promise<z.infer<typeof deletedReply>> {
    const deleted = this.#deletedSince(since)
    const there = new Set(deleted.length === 0 ? [] : (await this.#list('')).map(({ versionId }) => versionId))
    return { keys: deleted.length, kept: deleted.filter(({ versionId }) => there.has(versionId)).length }
  }

  /** The keys that were deleted after a stamp, each with its last content. */
  #deletedSince(since: string): readonly Change[] {
    return this.changes.keys().flatMap((key) => {
      const versions = this.changes.versionsOf(key)
      const last = versions.findLastIndex(({ etag }) => etag !== null)
      // The first marker after it: what was deleted before, and then once more, stays deleted.
      const [content, marker] = [versions[last], versions[last + 1]]
      return content !== undefined && marker !== undefined && marker.stamp > since ? [content] : []
    })
  }

  /** By a new version, which the other regions copy as any other. */
  async undelete(since: string): Promise<void> {
    await this.notice('')
    const deleted = this.#deletedSince(since)
    for (const { key: Key, versionId } of deleted) {
      const CopySource = `${this.#bucket}/${Key}?versionId=${versionId}`
      await this.#s3.send(
        new CopyObjectCommand({ Bucket: this.#bucket, Key, CopySource, MetadataDirective: 'REPLACE' }),
      )
    }
    await this.notice('')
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
