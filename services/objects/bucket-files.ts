// Direct access to the files of a bucket. The S3 gateway keeps the current version of each key at buckets/BUCKET/KEY.
import { createHash } from 'node:crypto'
import { createReadStream, mkdirSync, renameSync, statSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { dirname, join } from 'node:path'

/** Error codes that indicate a damaged file, unlike EMFILE or ENOMEM. */
const unreadable: ReadonlySet<unknown> = new Set(['ENOENT', 'ENOTDIR', 'EISDIR', 'EACCES', 'EIO'])

function nullIfUnreadable(error: unknown): null {
  if (unreadable.has((error as NodeJS.ErrnoException).code)) return null
  throw error
}

export class BucketFiles {
  readonly bucket: string
  readonly #volume: string

  constructor(volume: string, bucket: string) {
    this.#volume = volume
    this.bucket = bucket
  }

  path(key: string): string {
    return `${this.#volume}/buckets/${this.bucket}/${key}`
  }

  /** A value that changes whenever the file is written or replaced; null if it is missing. */
  fingerprint(key: string): string | null {
    try {
      const { ino, size, ctimeMs } = statSync(this.path(key))
      return `${ino}:${size}:${ctimeMs}`
    } catch (error) {
      return nullIfUnreadable(error)
    }
  }

  /** Returns null if the file is missing or unreadable. */
  async md5(key: string): Promise<string | null> {
    const hash = createHash('md5')
    try {
      for await (const chunk of createReadStream(this.path(key))) hash.update(chunk as Buffer)
      return hash.digest('hex')
    } catch (error) {
      return nullIfUnreadable(error)
    }
  }

  /** Makes the current version durable, which the gateway does not do. Ignores a missing file. */
  async sync(key: string): Promise<void> {
    for (const path of [this.path(key), dirname(this.path(key))]) {
      await using file = await open(path).catch(nullIfUnreadable)
      await file?.sync()
    }
  }

  /** Moves a corrupt file out of the bucket. Otherwise S3 would serve it, and pgBackRest would not upload it again. */
  quarantine(key: string): void {
    const target = join(this.#volume, 'quarantine', this.bucket, key)
    mkdirSync(dirname(target), { recursive: true })
    renameSync(this.path(key), target)
  }
}
