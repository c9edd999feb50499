// One region's Kafka: a log of events that may be lost as a whole, and is then another topic.

export interface KafkaEvent {
  /** In the log that it lies in. */
  readonly offset: number
  readonly id: string
  readonly epoch: number
  readonly headers: Readonly<Record<string, string>>
}

export class Kafka {
  readonly region: string
  log: KafkaEvent[] = []
  /** Ids of what is in the log. */
  ids = new Set<string>()
  /** Whether it holds all that a full one held when its present log was begun. */
  isFull = true
  /** Topics of the Kafkas that were full then; null: it was never lost. */
  #filledFrom: ReadonlySet<string> | null = null
  #made = 1
  topicId: string
  #listeners: (() => void)[] = []

  constructor(region: string) {
    this.region = region
    this.topicId = `${region}-${this.#made}`
  }

  /** @returns the offset of the last one */
  append(events: readonly Omit<KafkaEvent, 'offset'>[]): number {
    for (const { id, epoch, headers } of events) {
      this.log.push({ offset: this.log.length, id, epoch, headers })
      this.ids.add(id)
    }
    for (const listener of this.#listeners.splice(0)) listener()
    return this.log.length - 1
  }

  /** Calls once when something is appended. */
  listen(listener: () => void): void {
    this.#listeners.push(listener)
  }

  lose(others: readonly Kafka[]): void {
    this.log = []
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
