// Reads the Kafka events that each region received during a drill, and compares them.
import type { Region } from '#protocol/sites.ts'
import { retryUntilSuccess, waitUntil } from '#runtime/wait.ts'
import type { StoreAgreement } from '../analysis/evidence.ts'
import { compareKafka, type KafkaReads } from './compare-kafka.ts'
import type { ComparisonOptions } from './comparison.ts'
import {
  type DerivedReader,
  type PrepareReader,
  type StoreReadRequest,
  type StoreReadResult,
  withRegionInError,
} from './derived-reader.ts'
import { EventTable } from './event-table.ts'
import { KafkaReader, topicEnd, type TopicEnd } from './kafka.ts'
import { PendingWrites } from './outstanding.ts'

const fromTheStart: TopicEnd = { topicId: '', offsets: new Map() }

export const prepareKafka: PrepareReader = async (view, _primary, regions) => {
  const ends = await Promise.all(regions.map(async (region) => [region, await topicEnd(view, region)] as const))
  return () => new KafkaFinalReads(new Map(ends))
}

export class KafkaFinalReads implements DerivedReader {
  readonly #open = new AsyncDisposableStack()
  #reads: KafkaReads | null = null
  readonly #before: ReadonlyMap<Region, TopicEnd>

  /** @param before where each region's topic ended when the drill began */
  constructor(before: ReadonlyMap<Region, TopicEnd>) {
    this.#before = before
  }

  async read(
    { awaitedIds, live, signal, withinMs, view }: StoreReadRequest,
    note: (text: string) => void,
  ): Promise<StoreReadResult> {
    const events = new EventTable(live)
    const readers = live.map((region) =>
      this.#open.use(new KafkaReader(view, region, this.#before.get(region) ?? fromTheStart, events)),
    )
    this.#reads = { readers, events }
    const outstanding = readers.map(() => new PendingWrites(awaitedIds))
    let records = -1
    // Duplicates arrive late, so also wait until two consecutive polls find the same number of records.
    const poll = async (): Promise<readonly string[]> => {
      // Retry: after CPU starvation, Kafka partitions can be briefly without a leader.
      await Promise.all(
        readers.map((reader) =>
          withRegionInError(
            reader.region,
            retryUntilSuccess(() => reader.readToEnd(), withinMs, { signal, note }),
          ),
        ),
      )
      const before = records
      records = readers.reduce((sum, { eventIds }) => sum + eventIds.length, 0)
      const moving = records === before ? [] : [`Kafka: ${records} records so far`]
      const missing = readers.flatMap(({ region, writeIds }, index) => {
        outstanding[index]?.found((id) => writeIds.has(id))
        return outstanding[index]?.missing(`Kafka of ${region}`) ?? []
      })
      return [...missing, ...moving]
    }
    await waitUntil(poll, withinMs, signal, note)
    const held = new Map(readers.map((reader) => [reader.region, reader.closeReads()]))
    return { held, left: outstanding.flatMap(({ left }) => left) }
  }

  compare(comparing: ComparisonOptions, unread: string | null): Promise<StoreAgreement> {
    const why = unread ?? 'Kafka was not read because the drill ended early'
    return compareKafka(comparing, unread === null && this.#reads !== null ? this.#reads : new Error(why))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#open[Symbol.asyncDispose]()
  }
}
