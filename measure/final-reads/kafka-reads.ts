// Kafka at the end of a drill: the events of all regions since the drill began, and whether they are the same.
import type { Region } from '#protocol/sites.ts'
import type { StoreAgreement } from '../record/record.ts'
import { until, untilAnswered } from '#runtime/wait.ts'
import { compareKafka, type KafkaReads } from './compare-kafka.ts'
import type { Comparing } from './comparing.ts'
import { type DerivedReader, ofRegion, type PrepareReader, type Read, type Wanted } from './derived-reader.ts'
import { EventTable } from './event-table.ts'
import { KafkaReader, topicEnd, type TopicEnd } from './kafka.ts'
import { Outstanding } from './outstanding.ts'

const fromTheStart: TopicEnd = { topicId: '', offsets: new Map() }

export const prepareKafka: PrepareReader = async (world, _primary, regions) => {
  const ends = await Promise.all(regions.map(async (region) => [region, await topicEnd(world, region)] as const))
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

  async read({ awaitedIds, live, signal, withinMs, world }: Wanted, note: (text: string) => void): Promise<Read> {
    const events = new EventTable(live)
    const readers = live.map((region) =>
      this.#open.use(new KafkaReader(world, region, this.#before.get(region) ?? fromTheStart, events)),
    )
    this.#reads = { readers, events }
    const outstanding = readers.map(() => new Outstanding(awaitedIds))
    let records = -1
    // Duplicates come late: the topics must also have been quiet from one look to the next.
    const look = async (): Promise<readonly string[]> => {
      // A Kafka that was starved of processors has lost its partitions' leadership to nobody, and takes it again.
      await Promise.all(
        readers.map((reader) =>
          ofRegion(
            reader.region,
            untilAnswered(() => reader.readOn(), withinMs, signal, note),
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
    await until(look, withinMs, signal, note)
    const held = new Map(readers.map((reader) => [reader.region, reader.closeReads()]))
    return { held, left: outstanding.flatMap(({ left }) => left) }
  }

  compare(comparing: Comparing, unread: string | null): Promise<StoreAgreement> {
    const why = unread ?? 'Kafka was not read: the drill was over before'
    return compareKafka(comparing, unread === null && this.#reads !== null ? this.#reads : new Error(why))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#open[Symbol.asyncDispose]()
  }
}
