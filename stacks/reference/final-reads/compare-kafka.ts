// Compares the Kafka events produced during the drill across regions, by ID and value.
import type { Region } from '#protocol/sites.ts'
import { waitUntil } from '#runtime/wait.ts'
import type { StoreAgreement } from '../analysis/evidence.ts'
import { type ComparisonOptions, readWithRetry, runComparison } from './comparison.ts'
import type { EventDifference, EventTable } from './event-table.ts'
import type { KafkaReader } from './kafka.ts'

export interface KafkaReads {
  readonly readers: readonly KafkaReader[]
  readonly events: EventTable
}

/** @param reads the final reads to continue from, or the error that prevented them */
export async function compareKafka(comparing: ComparisonOptions, reads: KafkaReads | Error): Promise<StoreAgreement> {
  return runComparison('kafka', comparing, async (compared) => {
    if (reads instanceof Error) throw reads
    compared.regions = reads.readers.map(({ region }) => region)
    await readUntilSettled(comparing, reads)
    compared.rows = reads.events.size
    for (const difference of reads.events.differences()) {
      compared.differences.add(() => describeDifference(comparing.view.entity.noun, difference), difference.writeId)
    }
  })
}

/** Reads until all regions have the same events or the timeout expires. */
async function readUntilSettled(comparing: ComparisonOptions, { readers, events }: KafkaReads): Promise<void> {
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

function describeDifference(
  noun: string,
  { eventId, writeId, missingIn, presentIn, hasOtherValues }: EventDifference,
): string {
  const missing =
    missingIn.length === 0 ? [] : [`missing in ${missingIn.join(', ')}, present in ${presentIn.join(', ')}`]
  const values = hasOtherValues ? [`its records in ${presentIn.join(', ')} have different values`] : []
  return `event ${eventId} of ${noun} ${writeId}: ${[...missing, ...values].join('; ')}`
}
