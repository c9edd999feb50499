// One region's Kafka: a log of events that may be lost as a whole, and is then another topic.
import { ordersPartitions } from '#protocol/bus.ts'

export interface KafkaEvent {
  /** Within its partition. */
  readonly offset: number
  readonly id: string
  readonly epoch: number
  readonly headers: Readonly<Record<string, string>>
}

const emptyPartitions = (): KafkaEvent[][] => Array.from({ length: ordersPartitions }, () => [])

export class Kafka {
  readonly region: string
  partitions = emptyPartitions()
  /** Ids of what is in the log. */
  ids = new Set<string>()
  /** Whether it holds all that a full one held when its present log was begun. */
  isFull = true
  /** Topics of the Kafkas that were full then; null: it was never lost. */
  #filledFrom: ReadonlySet<string> | null = null
  #made = 1
  topicId: string
  /** Called after each append. */
  readonly listeners = new Set<() => void>()

  constructor(region: string) {
    this.region = region
    this.topicId = `${region}-${this.#made}`
  }

  /** @returns the offset of the last one */
  append(partition: number, events: readonly Omit<KafkaEvent, 'offset'>[]): number {
    const log = this.partitions[partition] as KafkaEvent[]
    for (const { id, epoch, headers } of events) {
      log.push({ offset: log.length, id, epoch, headers })
      this.ids.add(id)
    }
    for (const listener of this.listeners) listener()
    return log.length - 1
  }

  lose(others: readonly Kafka[]): void {
    this.partitions = emptyPartitions()
    this.ids = new Set()
    this.isFull = false
    this.#filledFrom = new Set(others.filter((each) => each.isFull).map((each) => each.topicId))
    this.#made += 1
    this.topicId = `${this.region}-${this.#made}`
  }

  /** All that the other one held has been brought. */
  filled({ topicId }: Kafka): void {
    if (this.#filledFrom?.has(topicId) === true) this.isFull = true
  }

  /** Whether it is promised to hold the event: two lost at a time are filled from the third, unless that is lost before they are full. */
  mustHold(id: string, others: readonly Kafka[]): boolean {
    const from = this.#filledFrom
    return from === null || others.some((each) => from.has(each.topicId) && each.ids.has(id))
  }
}

/** Whether each of these events is in every Kafka that must hold it. */
export function holdAll(kafkas: readonly Kafka[], ids: readonly string[]): boolean {
  return ids.every((id) => kafkas.every((kafka) => kafka.ids.has(id) || !kafka.mustHold(id, kafkas)))
}
