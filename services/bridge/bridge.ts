// Replicates Kafka events into one region, with one copier per source region.
import type { PositionsReply } from '#services/shared/bridge.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { OpenKafka } from '#services/shared/clients/kafka.ts'
import type { Log } from '#util/log.ts'
import { servicePorts } from '#services/shared/ports.ts'
import { Copier } from './copier.ts'
import type { SharedCopyState } from './core/copy-steps.ts'
import { BackfillIndex } from './backfill-index.ts'

export interface BridgeOptions {
  readonly region: Region
  /** The other regions, whose events are copied. */
  readonly sources: readonly Region[]
  readonly topic: string
  readonly open: OpenKafka
  /** Replaces `open` for the brokers of the sources. */
  readonly openSource?: OpenKafka
  readonly log: Log
  /** Returns the `host:port` of a region's Kafka broker. */
  readonly kafka?: (region: Region) => string
}

export class Bridge {
  readonly #region: Region
  readonly #copiers: readonly Copier[]
  readonly #knowledge: SharedCopyState = { epoch: 0, copied: 0, refused: 0 }
  #running: Promise<unknown> = Promise.resolve()

  constructor(options: BridgeOptions) {
    const kafka = options.kafka ?? ((region: Region) => `kafka.${region}:${servicePorts.kafka}`)
    const held = new BackfillIndex()
    this.#region = options.region
    this.#copiers = options.sources.map(
      (source) =>
        new Copier({
          source,
          topic: options.topic,
          open: options.open,
          openSource: options.openSource ?? options.open,
          authorities: { source: kafka(source), local: kafka(options.region) },
          knowledge: this.#knowledge,
          held,
          log: options.log,
        }),
    )
  }

  start(): void {
    this.#running = Promise.all(this.#copiers.map((copier) => copier.run()))
  }

  /** Resolves when all copiers have ended. */
  async stop(): Promise<void> {
    for (const copier of this.#copiers) copier.stop()
    await this.#running
  }

  /** Records an epoch. Returns false if a higher one is already known. */
  learnEpoch(epoch: number): boolean {
    if (epoch < this.#knowledge.epoch) return false
    this.#knowledge.epoch = epoch
    return true
  }

  positions(): PositionsReply {
    return {
      region: this.#region,
      ...this.#knowledge,
      sources: this.#copiers.map((copier) => copier.position()).filter((position) => position !== null),
    }
  }
}
