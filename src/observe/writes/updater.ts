// Updates items that a user has read, at a steady pace throughout a drill. Each item is updated only once, because a
// second update would repair a cache that has missed the first.
import type { WrittenKey } from '#schema/load/driver.ts'
import type { ItemVersion, ItemWriteReply, Sending, SentUpdate } from '#schema/load/read-paths.ts'
import { formatKey, newKeyPrefix } from '#util/keys.ts'
import { pollUntil } from '#util/wait.ts'
import type { WorldClock } from '../world-clock.ts'
import type { Items } from './items.ts'
import type { PathLog } from './path-log.ts'

/** The number of items that are ready for their update. In the default downtime, only these are updated. */
const stockSize = 8
/** An app may create an item in the background, so `updateNewItem` repeats its requests for this long. */
const patienceMs = 10_000
const retryMs = 1000

interface StockedItem {
  readonly version: ItemVersion
  /** The number of items that had been created when its update last failed. */
  failedAt?: number
}

export class Updater {
  /** The prefix of the items' keys and of the updates' texts. The load's keys have another. */
  readonly prefix = newKeyPrefix()
  /** The latest attempt at each update, in chronological order. */
  readonly attempts = new Map<ItemVersion, SentUpdate>()
  readonly #items: Items
  readonly #logs: readonly PathLog[]
  readonly #clock: WorldClock
  readonly #stock: StockedItem[] = []
  /** By key, the write that created each item. */
  readonly #creations = new Map<string, SentUpdate['item']>()
  /** The item that is being read. That read could put its old value back into a cache after its update. */
  #visited: ItemVersion | undefined
  #keyCount = 0

  /** @param logs those of the paths that show updates */
  constructor(items: Items, logs: readonly PathLog[], clock: WorldClock) {
    this.#items = items
    this.#logs = logs
    this.#clock = clock
  }

  get acknowledged(): readonly ItemVersion[] {
    return [...this.attempts].flatMap(([version, { outcome }]) => (outcome === 'ok' ? version : []))
  }

  get isStocked(): boolean {
    return this.#stock.filter(({ failedAt }) => failedAt === undefined).length >= stockSize
  }

  async fillStock(): Promise<void> {
    const created = await Array.fromAsync({ length: stockSize }, () => this.#create())
    this.#stock.push(...created.flatMap((item) => (item === null ? [] : { version: this.#versionOf(item) })))
    await this.#visit(created.filter((item) => item !== null))
  }

  /** Adds an item, and reads the previous one, which the app has had time to store. */
  async restock(): Promise<void> {
    if (this.isStocked) return
    const item = await this.#create()
    if (item === null) return
    const previous = this.#stock.findLast(({ failedAt }) => failedAt === undefined)?.version
    this.#visited = previous
    await this.#visit([previous ? { key: previous.key, id: previous.id } : item])
    this.#visited = undefined
    this.#stock.push({ version: this.#versionOf(item) })
  }

  /** A failed update is repeated later, unless the app has created items since its previous failure. */
  async updateNext(): Promise<void> {
    if (this.#stock[0]?.version === this.#visited) return
    const item = this.#stock.shift()
    if (item === undefined || (await this.#update(item.version))) return
    const createdCount = this.#creations.size
    if ((item.failedAt ?? createdCount) === createdCount) this.#stock.push({ ...item, failedAt: createdCount })
  }

  /** Creates an item, reads it and updates it. Returns null if the app acknowledged no update. */
  async updateNewItem(): Promise<ItemVersion | null> {
    const item = await pollUntil(() => this.#create(), Boolean, patienceMs, retryMs)
    if (item === null) return null
    await this.#visit([item])
    const version = this.#versionOf(item)
    return (await pollUntil(() => this.#update(version), Boolean, patienceMs, retryMs)) ? version : null
  }

  #nextKey(): string {
    this.#keyCount += 1
    return formatKey(this.prefix, 0, this.#keyCount)
  }

  #versionOf(item: WrittenKey): ItemVersion {
    return { ...item, update: this.#nextKey() }
  }

  async #create(): Promise<WrittenKey | null> {
    const key = this.#nextKey()
    const { outcome, id, area, sentNs, doneNs } = await this.#send({ key, id: null })
    if (outcome !== 'ok') return null
    this.#creations.set(key, { key, area, sentNs, doneNs })
    return { key, id }
  }

  async #visit(items: readonly WrittenKey[]): Promise<void> {
    for (const log of this.#logs) await log.visit(items)
  }

  async #update(version: ItemVersion): Promise<boolean> {
    const { id: _id, ...attempt } = await this.#send(version)
    this.attempts.delete(version)
    this.attempts.set(version, { ...attempt, text: version.update!, item: this.#creations.get(version.key) })
    return attempt.outcome === 'ok'
  }

  async #send(version: ItemVersion): Promise<ItemWriteReply & Sending> {
    const { area } = this.#items
    const sentNs = `${(await this.#clock.now()).atNs}`
    const reply = await this.#items.write(version)
    return { ...reply, area, sentNs, doneNs: `${(await this.#clock.now()).atNs}` }
  }
}
