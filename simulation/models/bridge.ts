// The bus of one region: its Kafka and its bridge, which carries out the steps that ship (services/bridge/core/copy-steps.ts): it copies
// what was born in the other regions, and fills a Kafka that was lost.
import { type BridgeCheckpoint, longPollMs, type PositionsReply } from '#protocol/bus.ts'
import type { Region } from '#protocol/sites.ts'
import type { Chance } from '#runtime/chance.ts'
import { type CopyCommands, CopySteps, type Fetched, type Knowledge } from '#services/bridge/core/copy-steps.ts'
import { call } from '../calls.ts'
import { type Ending, simulate, type Simulated } from '../carry-out.ts'
import type { Coverage } from '../coverage.ts'
import type { Network } from '../network.ts'
import { Process } from '../process.ts'
import type { Timeline } from '../timeline.ts'
import { Kafka, type KafkaEvent } from './kafka.ts'

export interface BridgePorts {
  readonly regions: readonly Region[]
  readonly region: Region
  readonly site: number
  readonly network: Network
  readonly timeline: Timeline
  readonly chance: Chance
  readonly coverage: Coverage
  readonly bridges: () => readonly Bridge[]
}

/** What the source's Kafka answers. */
interface Answer {
  readonly topicId: string
  readonly fetched: readonly Fetched<KafkaEvent>[]
}

const answerTimeoutMs = 2500

export class Bridge {
  readonly process: Process
  readonly region: Region
  readonly kafka: Kafka
  readonly #ports: BridgePorts
  /** In the region's Kafka, hence lost with it, and kept over a restart of the bridge. */
  #checkpoints = new Map<Region, BridgeCheckpoint>()
  #copiers: readonly CopySteps<KafkaEvent>[] = []
  #knowledge: Knowledge = { epoch: 0, copied: 0, refused: 0 }

  constructor(ports: BridgePorts) {
    this.#ports = ports
    this.region = ports.region
    this.kafka = new Kafka(this.region)
    this.process = new Process(ports.site, `bridge.${this.region}`, ports.timeline, ports.chance)
  }

  boot(): void {
    this.#knowledge = { epoch: 0, copied: 0, refused: 0 }
    const sources = this.#ports.regions.filter((source) => source !== this.region)
    this.#copiers = sources.map((source) => this.#copierOf(source))
  }

  #copierOf(source: Region): CopySteps<KafkaEvent> {
    const { coverage } = this.#ports
    const steps = new CopySteps<KafkaEvent>({
      source,
      knowledge: this.#knowledge,
      nowMs: () => this.process.now,
      isStopped: () => false,
      // What the Kafka holds is known at any time, and each copier's work on it is one.
      isFilling: () => false,
      isHeld: (eventId) => this.kafka.ids.has(eventId),
      nowHeld: () => {},
      endTurn: () => {},
      filled: () => this.kafka.filled(this.#bridgeOf(source).kafka),
      copying: () => {},
      judged: (verdict) => coverage.count('bridge', verdict),
      close: () => {},
      interrupted: () => false,
    })
    this.process.after(50, () => simulate(steps.run(), this.#simulated(source), () => {}))
    return steps
  }

  /** The region's Kafka is recreated, and with it all that the bridge knew. */
  loseKafka(): void {
    this.empty()
    this.process.start()
    this.boot()
  }

  /** It stays down. */
  empty(): void {
    const others = this.#ports.bridges().filter((each) => each !== this)
    this.kafka.lose(others.map((each) => each.kafka))
    this.#checkpoints = new Map()
    this.process.kill()
  }

  learnEpoch(epoch: number): void {
    this.#knowledge.epoch = Math.max(this.#knowledge.epoch, epoch)
  }

  positions(): PositionsReply {
    const sources = this.#copiers.map((each) => each.position()).filter((each) => each !== null)
    return { region: this.region, ...this.#knowledge, sources }
  }

  #bridgeOf(region: Region): Bridge {
    return this.#ports.bridges()[this.#ports.regions.indexOf(region)] as Bridge
  }

  #simulated(source: Region): Simulated<CopyCommands<KafkaEvent>> {
    const other = this.#bridgeOf(source)
    let topicId = ''
    return {
      openLocal: (end) => end(this.kafka.topicId),
      readCheckpoint: (end) => end(this.#checkpoints.get(source) ?? null),
      openSource: (end) => {
        const serve = (answer: (topic: { id: string; ends: number[] }) => void): void =>
          answer({ id: other.kafka.topicId, ends: other.kafka.partitions.map((log) => log.length) })
        this.#ask({ other, waitMs: 0 }, end, serve, (topic) => {
          topicId = topic.id
          end({ id: topic.id, log: topic.ends.map((offset) => ({ first: 0, end: offset })) })
        })
      },
      beginFilling: (end) => end(),
      fetch: (end, from) => this.#fetch(other, topicId, from, end),
      takeTurn: (end) => end(),
      produce: (end, copies) => {
        for (const [partition, events] of copies) this.kafka.append(partition, events)
        end()
      },
      writeCheckpoint: (end, checkpoint) => {
        this.#checkpoints.set(source, { ...checkpoint, offsets: [...checkpoint.offsets] })
        end()
      },
      expectLocal: (end) => end(),
      pause: (end, ms) => this.process.after(ms, end),
    }
  }

  #ask<Reply>(
    { other, waitMs }: { readonly other: Bridge; readonly waitMs: number },
    end: Pick<Ending<never>, 'failed'>,
    serve: (answer: (reply: Reply) => void) => void,
    done: (reply: Reply) => void,
  ): void {
    const route = { network: this.#ports.network, from: this.process, to: other.process, kind: 'kafka' } as const
    call<Reply>({
      ...route,
      timeoutMs: waitMs + answerTimeoutMs,
      serve,
      done: (reply, reason) => {
        if (reply === null) end.failed(new Error(reason))
        else done(reply)
      },
    })
  }

  /** Answered as soon as there is something, or after a while with nothing. */
  #fetch(
    other: Bridge,
    topicId: string,
    from: ReadonlyMap<number, number>,
    end: Ending<readonly Fetched<KafkaEvent>[]>,
  ): void {
    const { timeline, chance } = this.#ports
    const serve = (answer: (reply: Answer) => void): void => {
      const { kafka } = other
      const hasRecords = (): boolean =>
        [...from].some(([partition, offset]) => kafka.partitions[partition]?.[offset] !== undefined)
      const reply = (): void => {
        const fetched = [...from].map(([partition, offset]) => {
          const records = kafka.partitions[partition]?.slice(offset) ?? []
          return { partition, records, nextOffset: offset + records.length }
        })
        answer({ topicId: kafka.topicId, fetched })
      }
      if (hasRecords()) return timeline.at(chance.between(1, 20), reply)
      const endPoll = (): void => {
        if (kafka.listeners.delete(onAppend)) reply()
      }
      const onAppend = (): void => {
        if (hasRecords()) endPoll()
      }
      kafka.listeners.add(onAppend)
      other.process.after(longPollMs, endPoll)
    }
    this.#ask({ other, waitMs: longPollMs }, end, serve, ({ topicId: seen, fetched }) => {
      if (seen !== topicId) return end.failed(new Error('the topic is another one'))
      end(fetched)
    })
  }
}
