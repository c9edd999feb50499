// Append-only log of the object versions in a store, in arrival order. Other regions replicate by following it.
import { appendFileSync, existsSync, readFileSync, truncateSync } from 'node:fs'
import { z } from 'zod'
import { hybridClock } from '#util/hybrid-clock.ts'

export const change = z.object({
  key: z.string().refine((key) => !key.split('/').includes('..'), 'expected a key without ".."'),
  /** Version ID in this store. */
  versionId: z.string(),
  /** Assigned by the store of origin. The greatest stamp of a key is its current version. */
  stamp: z.string(),
  /** Checksum of the whole content, in hex. Null for a delete marker. */
  md5: z.string().nullable(),
  bytes: z.number(),
})
export type Change = z.infer<typeof change>

/** Response of the long poll GET /<bucket>/changes?from=N&run=R&region=X. After a restart, `run` changes and `from` is 0. */
export const changesReply = z.object({ run: z.string(), from: z.number().int(), changes: z.array(change) })

/** Page size. A shorter page means that the end of the log was reached. */
export const maxChanges = 500

function parseLine(line: string): readonly Change[] {
  try {
    return [change.parse(JSON.parse(line))]
  } catch {
    return []
  }
}

export class ChangeLog {
  readonly #file: string
  readonly #nowMs: () => number
  readonly #all: (Change & { readonly seenMs: number })[] = []
  readonly #byKey = new Map<string, Change[]>()
  readonly #firstMs = new Map<string, number>()
  /** Length in bytes of the file's complete lines. */
  #length: number
  #bytes = 0
  #newest = ''

  /** Ignores truncated and corrupt lines. The next scan of the store finds those versions again. */
  constructor(file: string, nowMs: () => number) {
    this.#file = file
    this.#nowMs = nowMs
    const text = existsSync(file) ? readFileSync(file, 'utf8') : ''
    const completeLines = text.slice(0, text.lastIndexOf('\n') + 1)
    this.#length = Buffer.byteLength(completeLines)
    for (const parsed of completeLines.split('\n').flatMap(parseLine)) this.#remember(parsed)
  }

  /** @throws Error if the disk is full. The next call removes any partial line. */
  add(added: Change): void {
    const line = `${JSON.stringify(added)}\n`
    if (existsSync(this.#file)) truncateSync(this.#file, this.#length)
    appendFileSync(this.#file, line)
    this.#length += Buffer.byteLength(line)
    this.#remember(added)
  }

  #remember(added: Change): void {
    this.#all.push({ ...added, seenMs: this.#nowMs() })
    if (!this.#firstMs.has(added.key)) this.#firstMs.set(added.key, this.#nowMs())
    this.#byKey.set(added.key, [...this.versionsOf(added.key), added])
    this.#bytes += added.bytes
    if (added.stamp > this.#newest) this.#newest = added.stamp
  }

  get totals(): { readonly versions: number; readonly bytes: number } {
    return { versions: this.#all.length, bytes: this.#bytes }
  }

  /**
   * Returns a stamp greater than every logged one, whatever the wall clock shows. The hybrid clock also advances with
   * each request, so a store that lost its log still orders the primary's new writes after the earlier ones.
   * @param versionId breaks ties between stores
   */
  nextStamp(versionId: string): string {
    hybridClock.receive(this.#newest.split('-')[0])
    return `${hybridClock.next()}-${versionId}`
  }

  /** Returns undefined if the key is unknown or deleted. */
  live(key: string): Change | undefined {
    const last = this.versionsOf(key).at(-1)
    return last?.md5 === null ? undefined : last
  }

  liveKeys(prefix: string): readonly string[] {
    return [...this.#byKey.keys()].filter((key) => key.startsWith(prefix) && this.live(key) !== undefined)
  }

  /** Oldest first. */
  versionsOf(key: string): readonly Change[] {
    return this.#byKey.get(key) ?? []
  }

  /** Time at which the key was first logged, or the current time if it is not in the log. */
  sinceMs(key: string): number {
    return this.#firstMs.get(key) ?? this.#nowMs()
  }

  has(key: string, versionId: string): boolean {
    return this.versionsOf(key).some((version) => version.versionId === versionId)
  }

  /** Whether a remote version is newer than all local ones. Copying an older version would wrongly make it current. */
  isNewer({ key, stamp }: Pick<Change, 'key' | 'stamp'>): boolean {
    return this.versionsOf(key).every((version) => version.stamp < stamp)
  }

  from(position: number, limit: number): readonly Change[] {
    return this.#all.slice(position, position + limit).map(({ seenMs: _seenMs, ...record }) => record)
  }

  /** Age of the change at `position`; 0 if there is none yet. */
  ageMs(position: number): number {
    const first = this.#all[position]
    return first === undefined ? 0 : this.#nowMs() - first.seenMs
  }
}
