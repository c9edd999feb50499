// Tracks the event IDs in the local Kafka during a backfill. Every source has every event, but each is copied only once.
import { bridgedPartitions, eventHeaders } from '#services/shared/bridge.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { KafkaSession } from '#services/shared/clients/kafka.ts'

export class BackfillIndex {
  /** Regions from which a backfill is in progress. */
  readonly #sources = new Set<Region>()
  /** The topic from which `#ids` was loaded. */
  #topicId: string | null = null
  #ids = new Set<string>()
  #last: Promise<void> = Promise.resolve()
  #end: () => void = () => {}

  get isActive(): boolean {
    return this.#sources.size > 0
  }

  has(eventId: string): boolean {
    return this.#ids.has(eventId)
  }

  add(eventIds: Iterable<string>): void {
    for (const id of eventIds) this.#ids.add(id)
  }

  /** Starts a backfill from `source`, loading the local event IDs if necessary. */
  async begin(source: Region, local: KafkaSession, topic: string, topicId: string): Promise<void> {
    this.#sources.add(source)
    await this.takeTurn()
    try {
      if (this.#topicId === topicId) return
      this.#ids = await readIds(local, topic)
      this.#topicId = topicId
    } finally {
      this.endTurn()
    }
  }

  end(source: Region): void {
    this.#sources.delete(source)
    if (this.#sources.size > 0) return
    this.#ids = new Set()
    this.#topicId = null
  }

  /** Acquires a mutex, so that each copier sees the previous one's events. Release it with `endTurn`. */
  async takeTurn(): Promise<void> {
    const before = this.#last
    const mine = Promise.withResolvers<void>()
    this.#last = mine.promise
    await before
    this.#end = mine.resolve
  }

  endTurn(): void {
    this.#end()
  }
}

async function readIds(local: KafkaSession, topic: string): Promise<Set<string>> {
  const ids = new Set<string>()
  for (let partition = 0; partition < bridgedPartitions; partition += 1) {
    const { first, end } = await local.offsets(topic, partition)
    for (let offset = first; offset < end;) {
      const [fetched] = await local.fetch(topic, new Map([[partition, offset]]), 0)
      if (fetched === undefined || fetched.nextOffset === offset) break
      for (const record of fetched.records) ids.add(record.headers[eventHeaders.id] ?? '')
      offset = fetched.nextOffset
    }
  }
  return ids
}
