// Reads the orders topic in one region's Kafka, starting at given offsets.
import { eventHeaders } from '#services/shared/bridge.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { FetchedRecord, KafkaSession } from '#services/shared/clients/kafka.ts'
import { ordersTopic } from '#services/shared/reference/order.ts'
import { openRegionKafka, type OpenSession } from '../faults/stores.ts'
import type { DataSetView } from '../control/data-set-view.ts'
import type { EventTable } from './event-table.ts'
import { LazySession } from './lazy-session.ts'

/** End offsets by partition. Valid only for this topic ID, which changes if Kafka loses its data. */
export interface TopicEnd {
  readonly topicId: string
  readonly offsets: ReadonlyMap<number, number>
}

const fetchWaitMs = 100

interface TopicStart extends TopicEnd {
  readonly offsets: Map<number, number>
}

async function offsetsOf(session: KafkaSession, end: 'first' | 'end'): Promise<TopicStart> {
  const facts = await session.topic(ordersTopic)
  if (facts === null) return { topicId: '', offsets: new Map() }
  const offsets = new Map<number, number>()
  for (let partition = 0; partition < facts.partitions; partition += 1)
    offsets.set(partition, (await session.offsets(ordersTopic, partition))[end])
  return { topicId: facts.id, offsets }
}

/** Returns the current end offset of each partition, where the next drill's records will start. */
export async function topicEnd(view: DataSetView, region: Region): Promise<TopicEnd> {
  await using opened = await openRegionKafka(view, region)
  // Await here so that the session is not disposed before the response arrives.
  return await offsetsOf(opened.session, 'end')
}

/** Incremental topic reader that reconnects and resumes after a lost connection. */
export class KafkaReader implements AsyncDisposable {
  readonly region: Region
  /** IDs read so far. `eventIds` has one entry per record, including duplicates. */
  readonly writeIds = new Set<string>()
  readonly eventIds: string[] = []
  readonly #lazySession: LazySession<OpenSession>
  readonly #events: EventTable

  readonly #from: TopicEnd
  #next: TopicStart | null = null
  #isClosed = false

  /** @param events receives every record that is read */
  constructor(view: DataSetView, region: Region, from: TopicEnd, events: EventTable) {
    this.region = region
    this.#lazySession = new LazySession(() => openRegionKafka(view, region))

    this.#from = from
    this.#events = events
  }

  /** Reads up to the present end of the topic. @throws KafkaError, or Error if the topic was recreated meanwhile */
  async readToEnd(): Promise<void> {
    await this.#lazySession.use(async ({ session }) => {
      const next = await this.#begun(session)
      if (next === null) return
      await readUntil(session, next.offsets, null, (record) => {
        const { eventId, writeId } = this.#events.add(this.region, toEvent(record))
        if (this.#isClosed) return
        // An attachment event does not prove that the order's own event arrived.
        if (record.headers[eventHeaders.type] === undefined) this.writeIds.add(writeId)
        this.eventIds.push(eventId)
      })
    })
  }

  /** Freezes `writeIds` and `eventIds`. Later reads update only the event table. */
  closeReads(): this {
    this.#isClosed = true
    return this
  }

  /** Searches before the start offsets, so that resent events and those in flight at the start are not reported missing. */
  async readEarlier(wanted: ReadonlySet<string>): Promise<void> {
    if (this.#next?.topicId !== this.#from.topicId || wanted.size === 0) return
    await this.#lazySession.use(async ({ session }) => {
      const { offsets } = await offsetsOf(session, 'first')
      await readUntil(session, offsets, this.#from.offsets, (record) => {
        const event = toEvent(record)
        if (wanted.has(event.eventId)) this.#events.add(this.region, event)
      })
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#lazySession[Symbol.asyncDispose]()
  }

  /** Returns the offsets to resume from, or null if the topic does not exist. */
  async #begun(session: KafkaSession): Promise<TopicStart | null> {
    if (this.#next === null) {
      const start = await offsetsOf(session, 'first')
      if (start.topicId === '') return null
      this.#next = start.topicId === this.#from.topicId ? { ...start, offsets: new Map(this.#from.offsets) } : start
      return this.#next
    }
    const topicId = (await session.topic(ordersTopic))?.id ?? 'none'
    if (topicId !== this.#next.topicId)
      throw new Error(
        `the Kafka topic in region ${this.region} changed its ID from ${this.#next.topicId} to ${topicId} while being read`,
      )
    return this.#next
  }
}

function toEvent(record: FetchedRecord): { eventId: string; writeId: string; value: Buffer | null } {
  return { eventId: record.headers[eventHeaders.id] ?? '', writeId: record.key ?? '', value: record.value }
}

/**
 * @param next the offsets to read from, advanced in place
 * @param ends exclusive end offsets; null to read to the current end
 */
async function readUntil(
  session: KafkaSession,
  next: Map<number, number>,
  ends: ReadonlyMap<number, number> | null,
  take: (record: FetchedRecord) => void,
): Promise<void> {
  const endOf = (partition: number): number => ends?.get(partition) ?? Number.POSITIVE_INFINITY
  for (let behind = new Map(next); ;) {
    for (const [partition, offset] of behind) if (offset >= endOf(partition)) behind.delete(partition)
    if (behind.size === 0) return
    const fetched = await session.fetch(ordersTopic, behind, fetchWaitMs)
    for (const { partition, records, nextOffset } of fetched) {
      for (const record of records) if (record.offset < endOf(partition)) take(record)
      next.set(partition, nextOffset)
    }
    behind = new Map(
      fetched
        .filter(({ nextOffset, endOffset }) => nextOffset < endOffset)
        .map(({ partition, nextOffset }) => [partition, nextOffset]),
    )
  }
}
