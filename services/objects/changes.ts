// Append-only log of the object versions in a store, in arrival order. Other regions replicate by following it.
import { appendFileSync, existsSync, readFileSync, truncateSync } from 'node:fs'
import { z } from 'zod'

export const change = z.object({
  key: z.string(),
  /** Version ID in this store. */
  versionId: z.string(),
  /** Version ID in the store of origin. It is a ULID, so the greatest stamp of a key is its current version. */
  stamp: z.string(),
  /** Null: a delete marker. */
  etag: z.string().nullable(),
  bytes: z.number(),
})
export type Change = z.infer<typeof change>

/** Response of the long poll GET /<bucket>/changes?from=N&run=R&region=X. After a restart, `run` changes and `from` is 0. */
export const changesReply = z.object({ run: z.string(), from: z.number().int(), changes: z.array(change) })

/** Page size. A shorter page means that the end of the log was reached. */
export const maxChanges = 500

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

  /** Ignores a last line that a crash truncated. The next scan of the store finds that version again. */
  constructor(file: string, nowMs: () => number) {
    this.#file = file
    this.#nowMs = nowMs
    const text = existsSync(file) ? readFileSync(file, 'utf8') : ''
    const completeLines = text.slice(0, text.lastIndexOf('\n') + 1)
    this.#length = Buffer.byteLength(completeLines)
    for (const line of completeLines.split('\n').slice(0, -1)) this.#remember(change.parse(JSON.parse(line)))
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

  get totals(): { readonly versions: number; readonly bytes: number; readonly newest: string } {
    return { versions: this.#all.length, bytes: this.#bytes, newest: this.#newest }
  }

  keys(): readonly string[] {
    return [...this.#byKey.keys()]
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
    return this.versionsOf(key).some((each) => each.versionId === versionId)
  }

  /** Whether a remote version is newer than all local ones. Copying an older version would wrongly make it current. */
  wants({ key, stamp }: Pick<Change, 'key' | 'stamp'>): boolean {
    return this.versionsOf(key).every((each) => each.stamp < stamp)
  }

  from(position: number, limit: number): readonly Change[] {
    return this.#all.slice(position, position + limit).map(({ seenMs: _seenMs, ...each }) => each)
  }

  /** Age of the change at `position`; 0 if there is none yet. */
  ageMs(position: number): number {
    const first = this.#all[position]
    return first === undefined ? 0 : this.#nowMs() - first.seenMs
  }
}
