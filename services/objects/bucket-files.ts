// Direct access to the files of a bucket. The S3 gateway keeps the current version of each key at buckets/BUCKET/KEY.
import { createHash } from 'node:crypto'
import { createReadStream, existsSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { dirname } from 'node:path'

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

  has(key: string): boolean {
    return existsSync(this.path(key))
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
}
