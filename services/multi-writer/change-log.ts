// A region's view of the replicated log. Hides the Kafka topics, which depend on the kind of bridge.
import { bridgedPartitions, copiesPartition, eventHeaders, longPollMs } from '#services/shared/bridge.ts'
import { otherRegions } from '#schema/topology/layout.ts'
import type { MultiWriterTopology } from '#services/shared/multi-writer/topology.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { KafkaSession, OpenKafka } from '#services/shared/clients/kafka.ts'
import { openKafka } from '#services/shared/clients/kafka-session.ts'
import type { Log } from '#util/log.ts'
import { messageOf } from '#util/errors.ts'
import { pause } from '#util/wait.ts'
import { servicePorts } from '#services/shared/ports.ts'

export const changesTopic = 'changes'
/** A region writes to one partition, which keeps its records in order. */
export const ownPartition = 0
const reconnectMs = 250

interface ChangeLogOptions {
  readonly topology: Pick<MultiWriterTopology, 'regions' | 'bridge'>
  readonly region: Region
  readonly log: Log
  /** Channels share the topics. A subscriber receives only the records of its own channel. */
  readonly channel?: string
  readonly open?: OpenKafka
}

type Feed = Readonly<{ topic: string; partition: number; isOwn?: true }>

interface Subscriber {
  readonly includeOwn: boolean
  /** Called before each connection. Returns a position that `handle` received, or null for the start of the log. */
  loadPosition(): Promise<string | null>
  /** Calls never overlap. If one rejects, the subscription restarts from `loadPosition`. */
  handle(records: readonly { readonly origin: Region; readonly value: Buffer }[], position: string): Promise<void>
}

export interface ChangeLog {
  /** Appends to the local Kafka. An `id` is unique in the world. @throws KafkaError; the records may still be stored */
  publish(records: readonly { readonly id: string; readonly value: Buffer }[]): Promise<void>
  /** Delivers each record at least once, and first deliveries in their origin's order. Reconnects until `close`. */
  subscribe(subscriber: Subscriber): void
  close(): void
}

/** Connects on first use. */
export function openChangeLog(options: ChangeLogOptions): ChangeLog {
  return new KafkaChangeLog({ channel: 'change', open: openKafka, ...options })
}

class KafkaChangeLog implements ChangeLog {
  readonly #options: Required<ChangeLogOptions>
  readonly #sessions = new Set<KafkaSession>()
  #producer: Promise<KafkaSession> | null = null
  #isClosed = false

  constructor(options: Required<ChangeLogOptions>) {
    this.#options = options
  }

  async publish(records: Parameters<ChangeLog['publish']>[0]): Promise<void> {
    const { region, channel } = this.#options
    const batch = records.map(({ id, value }) => {
      const headers = { [eventHeaders.id]: id, [eventHeaders.origin]: region, [eventHeaders.type]: channel }
      return { key: null, value, headers }
    })
    let session: KafkaSession | undefined
    try {
      session = await (this.#producer ??= this.#connect(changesTopic))
      await session.produce(changesTopic, new Map([[ownPartition, batch]]))
    } catch (error) {
      this.#producer = null
      if (session !== undefined) this.#release(session)
      throw error
    }
  }

  subscribe(subscriber: Subscriber): void {
    const sessions: KafkaSession[] = []
    this.#follow(subscriber, sessions).catch(async (error: unknown) => {
      for (const session of sessions) this.#release(session)
      if (this.#isClosed) return
      this.#options.log.warn({ reason: messageOf(error) }, 'subscription interrupted')
      await pause(reconnectMs)
      this.subscribe(subscriber)
    })
  }

  close(): void {
    this.#isClosed = true
    for (const session of this.#sessions) this.#release(session)
  }

  #release(session: KafkaSession): void {
    this.#sessions.delete(session)
    session.close()
  }

  async #connect(topic: string): Promise<KafkaSession> {
    const { open, region, topology } = this.#options
    const session = await open(`kafka.${region}:${servicePorts.kafka}`)
    this.#sessions.add(session)
    try {
      if (this.#isClosed) throw new Error('the change log is closed')
      const shape = { partitions: topology.bridge === 'built-in' ? bridgedPartitions : 1, compacted: false }
      // MirrorMaker waits for the region's own topic, even if nothing has been published yet.
      for (const name of new Set([changesTopic, topic])) await session.ensureTopic(name, shape)
      return session
    } catch (error) {
      this.#release(session)
      throw error
    }
  }

  /** The partitions to read. MirrorMaker copies region a's topic to `a.changes`. */
  #feeds(includeOwn: boolean): readonly Feed[] {
    const { topology, region } = this.#options
    const copies =
      topology.bridge === 'built-in'
        ? [{ topic: changesTopic, partition: copiesPartition }]
        : otherRegions(topology, region).map((from) => ({ topic: `${from}.${changesTopic}`, partition: ownPartition }))
    return includeOwn ? [{ topic: changesTopic, partition: ownPartition, isOwn: true }, ...copies] : copies
  }

  /** Ends only by rejecting, with no call of `handle` in progress. Adds the sessions that it opens to `sessions`. */
  async #follow(subscriber: Subscriber, sessions: KafkaSession[]): Promise<never> {
    const { region, channel } = this.#options
    const position = JSON.parse((await subscriber.loadPosition()) ?? '{}') as Record<string, number>
    const feeds: (Feed & { session: KafkaSession; key: string })[] = []
    for (const feed of this.#feeds(subscriber.includeOwn)) {
      const session = await this.#connect(feed.topic)
      sessions.push(session)
      // Offsets are stored by topic ID, so a recreated topic is read from its start.
      feeds.push({ ...feed, session, key: `${(await session.topic(feed.topic))?.id}/${feed.partition}` })
    }
    const poll = async (feed: (typeof feeds)[number]) => {
      const from = new Map([[feed.partition, position[feed.key] ?? 0]])
      return { feed, fetched: (await feed.session.fetch(feed.topic, from, longPollMs))[0] }
    }
    const polls = new Map(feeds.map((feed) => [feed.key, poll(feed)]))
    for (;;) {
      const { feed, fetched } = await Promise.race(polls.values())
      const records = (fetched?.records ?? []).flatMap(({ headers, value }) => {
        const origin = headers[eventHeaders.origin] as Region
        // A backfill can copy a region's own records back to it.
        const isWanted = headers[eventHeaders.type] === channel && (feed.isOwn ?? origin !== region)
        return isWanted && value !== null ? [{ origin, value }] : []
      })
      if (fetched !== undefined) position[feed.key] = fetched.nextOffset
      if (records.length > 0) await subscriber.handle(records, JSON.stringify(position))
      polls.set(feed.key, poll(feed))
    }
  }
}
