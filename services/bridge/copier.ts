// Runs the procedure in core/copy-steps.ts against real Kafka brokers.
import { longPollMs, bridgedPartitions, type BridgeSource } from '#services/shared/bridge.ts'
import type { Region } from '#schema/topology/sites.ts'
import { type FetchedRecord, KafkaError, type KafkaSession, type OpenKafka } from '#services/shared/clients/kafka.ts'
import type { Log } from '#util/log.ts'
import { runProcedure, type CommandHandlers } from '#services/shared/procedure.ts'
import { pause } from '#util/wait.ts'
import { readCheckpoint, writeCheckpoint } from './checkpoints.ts'
import type { LogSpan } from './core/copy-rules.ts'
import { type CopyCommands, CopySteps, type SharedCopyState } from './core/copy-steps.ts'
import type { BackfillIndex } from './backfill-index.ts'

export interface CopierOptions {
  readonly source: Region
  readonly topic: string
  readonly open: OpenKafka
  readonly openSource: OpenKafka
  readonly authorities: { readonly source: string; readonly local: string }
  readonly knowledge: SharedCopyState
  readonly held: BackfillIndex
  readonly log: Log
}

export class Copier {
  readonly #options: CopierOptions
  readonly #steps: CopySteps<FetchedRecord>
  #stopped = false
  #local: KafkaSession | null = null
  #remote: KafkaSession | null = null

  constructor(options: CopierOptions) {
    const { source, knowledge, held, log } = options
    this.#options = options
    this.#steps = new CopySteps({
      source,
      knowledge,
      nowMs: () => performance.now(),
      isStopped: () => this.#stopped,
      isFilling: () => held.isActive,
      hasEvent: (eventId) => held.has(eventId),
      markCopied: (eventIds) => {
        if (held.isActive) held.add(eventIds)
      },
      endTurn: () => held.endTurn(),
      filled: () => {
        held.end(source)
        log.info({ source, copied: knowledge.copied }, 'backfill complete')
      },
      copying: ({ topicId, offsets, historyTo }) => log.info({ source, topicId, offsets, historyTo }, 'copying'),
      judged: () => {},
      close: () => this.#close(),
      interrupted: (error) => {
        log.warn({ source, reason: error.message }, 'copying interrupted')
        return error instanceof KafkaError && error.code === 'offset-out-of-range'
      },
    })
  }

  position(): BridgeSource | null {
    return this.#steps.position()
  }

  /** Runs until `stop`. Never rejects. */
  run(): Promise<void> {
    return runProcedure(this.#steps.run(), this.#commands())
  }

  stop(): void {
    this.#stopped = true
    this.#close()
  }

  #close(): void {
    this.#local?.close()
    this.#remote?.close()
  }

  #commands(): CommandHandlers<CopyCommands<FetchedRecord>> {
    const { source, topic, open, openSource, authorities, held } = this.#options
    const local = (): KafkaSession => opened(this.#local)
    const remote = (): KafkaSession => opened(this.#remote)
    return {
      openLocal: async () => {
        // Closing ends the long poll, so a local broker that has lost its data is refilled without delay.
        this.#local = await open(authorities.local, () => this.#close())
        await this.#local.ensureTopic(topic, { partitions: bridgedPartitions, compacted: false })
        return (await this.#local.topic(topic))?.id ?? null
      },
      readCheckpoint: () => readCheckpoint(local(), source),
      openSource: async () => {
        this.#remote = await openSource(authorities.source)
        const found = await this.#remote.topic(topic)
        if (found === null) throw new KafkaError('unknown-topic', `region ${source} has no topic ${topic} yet`)
        return { id: found.id, log: await spansOf(this.#remote, topic, found.partitions) }
      },
      beginFilling: (topicId) => held.begin(source, local(), topic, topicId),
      fetch: (offsets) => remote().fetch(topic, offsets, longPollMs),
      takeTurn: () => held.takeTurn(),
      produce: async (copies) => {
        await local().produce(topic, copies)
      },
      writeCheckpoint: (checkpoint) => writeCheckpoint(local(), checkpoint),
      expectLocal: async () => {
        await local().topic(topic)
      },
      pause: (ms) => pause(ms),
    }
  }
}

function opened(session: KafkaSession | null): KafkaSession {
  if (session === null) throw new Error('the Kafka session is not open')
  return session
}

function spansOf(source: KafkaSession, topic: string, partitions: number): Promise<LogSpan[]> {
  return Promise.all(Array.from({ length: partitions }, (_, partition) => source.offsets(topic, partition)))
}
