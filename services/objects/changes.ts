// The log of a store's versions, in the order in which it got them. Other regions copy by it.
import { appendFileSync, existsSync, readFileSync, truncateSync } from 'node:fs'
import { z } from 'zod'

export const change = z.object({
  key: z.string(),
  /** In this store. */
  versionId: z.string(),
  /** The id that the version has where it was written: a ULID, so a later one is greater. Of a key the greatest stamp is current. */
  stamp: z.string(),
  /** Null: a delete marker. */
  etag: z.string().nullable(),
  bytes: z.number(),
})
export type Change = z.infer<typeof change>

/** GET /<bucket>/changes?from=N&run=R&region=X: waits a moment for one. `run` differs after a restart: the answer then begins at 0. */
export const changesReply = z.object({ run: z.string(), from: z.number().int(), changes: z.array(change) })

/** Of one answer: with fewer, the log has no more. */
export const mostChanges = 500

export class Changes {
  readonly #file: string
  readonly #nowMs: () => number
  readonly #all: (Change & { readonly seenMs: number })[] = []
  readonly #byKey = new Map<string, Change[]>()
  readonly #firstMs = new Map<string, number>()
  /** Of the file's whole lines, in bytes. */
  #length: number
  #bytes = 0
  #newest = ''

  /** A line that a crash has cut is dropped: the next scan of the store finds its version. */
  constructor(file: string, nowMs: () => number) {
    this.#file = file
    this.#nowMs = nowMs
    const text = existsSync(file) ? readFileSync(file, 'utf8') : ''
    const whole = text.slice(0, text.lastIndexOf('\n') + 1)
    this.#length = Buffer.byteLength(whole)
    for (const line of whole.split('\n').slice(0, -1)) this.#remember(change.parse(JSON.parse(line)))
  }

  /** @throws Error if the disk is full. What it has written of the line then, the next one removes. */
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

  /** The oldest first. */
  versionsOf(key: string): readonly Change[] {
    return this.#byKey.get(key) ?? []
  }

  /** When a key came into the log; now, if it has not yet. */
  sinceMs(key: string): number {
    return this.#firstMs.get(key) ?? this.#nowMs()
  }

  has(key: string, versionId: string): boolean {
    return this.versionsOf(key).some((each) => each.versionId === versionId)
  }

  /** Whether a version of another store is newer than all that this one has of its key. An older one would become current. */
  wants({ key, stamp }: Pick<Change, 'key' | 'stamp'>): boolean {
    return this.versionsOf(key).every((each) => each.stamp < stamp)
  }

  from(position: number, most: number): readonly Change[] {
    return this.#all.slice(position, position + most).map(({ seenMs: _seenMs, ...each }) => each)
  }

  /** For how long the change at a position has been here; 0 if there is none yet. */
  ageMs(position: number): number {
    const first = this.#all[position]
    return first === undefined ? 0 : this.#nowMs() - first.seenMs
  }
}
