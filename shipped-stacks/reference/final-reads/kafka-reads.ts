// Reads the Kafka events that each region received during a drill, and compares them by ID and value.
import type { Region } from '#schema/topology/sites.ts'
import { retryUntilSuccess, waitUntil } from '#util/wait.ts'
import type { StoreAgreement } from '../analysis/evidence.ts'
import { type ComparisonOptions, readWithRetry, runComparison } from './comparison.ts'
import {
  type DerivedReader,
  describePending,
  type StoreReadRequest,
  type StoreReadResult,
  withRegionInError,
} from './derived-reader.ts'
import { type EventDifference, EventTable } from './event-table.ts'
import { KafkaReader, type TopicEnd } from './kafka.ts'

const fromTheStart: TopicEnd = { topicId: '', offsets: new Map() }

export class KafkaFinalReads implements DerivedReader, AsyncDisposable {
  readonly #open = new AsyncDisposableStack()
  readonly #before: ReadonlyMap<Region, TopicEnd>
  #reads: { readonly readers: readonly KafkaReader[]; readonly events: EventTable } | null = null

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
    const pendingIn = ({ writeIds }: KafkaReader): string[] => awaitedIds.filter((id) => !writeIds.has(id))
    // Retry: after CPU starvation, Kafka partitions can be briefly without a leader.
    const readToEnd = (reader: KafkaReader): Promise<void> =>
      withRegionInError(
        reader.region,
        retryUntilSuccess(() => reader.readToEnd(), withinMs, { signal, note }),
      )
    let records = -1
    // Duplicates arrive late, so also wait until two consecutive polls find the same number of records.
    const poll = async (): Promise<readonly string[]> => {
      await Promise.all(readers.map(readToEnd))
      const before = records
      records = readers.reduce((sum, { eventIds }) => sum + eventIds.length, 0)
      const missing = readers.flatMap((reader) => describePending(`Kafka of ${reader.region}`, pendingIn(reader)))
      return records === before ? missing : [...missing, `Kafka: ${records} records so far`]
    }
    await waitUntil(poll, withinMs, signal, note)
    const held = new Map(readers.map((reader) => [reader.region, reader.closeReads()]))
    return { held, left: readers.flatMap(pendingIn) }
  }

  compare(comparing: ComparisonOptions, unread: string | null): Promise<StoreAgreement> {
    return runComparison('kafka', comparing, async (compared) => {
      if (unread !== null || this.#reads === null)
        throw new Error(unread ?? 'Kafka was not read because the drill ended early')
      const { readers, events } = this.#reads
      compared.regions = readers.map(({ region }) => region)
      await readUntilSettled(comparing, readers, events)
      compared.rows = events.size
      for (const difference of events.differences())
        compared.differences.add(() => describeDifference(difference), difference.writeId)
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#open[Symbol.asyncDispose]()
  }
}

/** Reads until all regions have the same events or the timeout expires. */
async function readUntilSettled(
  comparing: ComparisonOptions,
  readers: readonly KafkaReader[],
  events: EventTable,
): Promise<void> {
  const { settleWithinMs, signal, note } = comparing
  const searched = new Map<Region, Set<string>>(readers.map(({ region }) => [region, new Set()]))
  const poll = async (): Promise<readonly string[]> => {
    await Promise.all(
      readers.map((reader) => readWithRetry(comparing, `Kafka of ${reader.region}`, () => reader.readToEnd())),
    )
    for (const reader of readers) {
      const before = searched.get(reader.region) ?? new Set<string>()
      const wanted = new Set(events.lackedBy(reader.region).filter((id) => !before.has(id)))
      await readWithRetry(comparing, `Kafka of ${reader.region}`, () => reader.readEarlier(wanted))
      for (const id of wanted) before.add(id)
    }
    return readers.flatMap(({ region }) => {
      const lacked = events.lackedBy(region).length
      return lacked === 0 ? [] : [`Kafka of ${region}: ${lacked} events from other regions have not arrived yet`]
    })
  }
  await waitUntil(poll, settleWithinMs, signal, note)
}

function describeDifference({ eventId, writeId, missingIn, presentIn, hasOtherValues }: EventDifference): string {
  const missing =
    missingIn.length === 0 ? [] : [`missing in ${missingIn.join(', ')}, present in ${presentIn.join(', ')}`]
  const values = hasOtherValues ? [`its records in ${presentIn.join(', ')} have different values`] : []
  return `event ${eventId} of order ${writeId}: ${[...missing, ...values].join('; ')}`
}
