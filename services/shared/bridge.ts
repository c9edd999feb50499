// The layout of a topic that the bridge replicates, and the bridge's checkpoints and status.
import { z } from 'zod'
import { regionName } from '#schema/topology/sites.ts'

export const eventHeaders = { id: 'event-id', origin: 'origin-region', epoch: 'epoch', type: 'event-type' } as const

/**
 * The partition of a bridged topic that holds the copies of other regions' events. The region's relay writes to the partitions below it,
 * so other regions can fetch its events without fetching the copies.
 */
export const copiesPartition = 3

/** Number of partitions of a bridged topic in every region. */
export const bridgedPartitions = copiesPartition + 1

/** Longest wait of a consumer's fetch, in ms. The broker answers as soon as a record arrives. */
export const longPollMs = 5000

/** Compacted topic in the region's own Kafka where its bridge keeps `bridgeCheckpoint`s; key: the source region. */
export const bridgePositionsTopic = 'bridge-positions'

/** Headers that a bridge adds to a copied record. They mark the record as originating in another region. */
export const bridgeHeaders = { topicId: 'source-topic-id', offset: 'source-offset' } as const

/** How far a bridge has copied one source region's topic. */
export const bridgeSource = z.object({
  source: regionName,
  /** Kafka's ID of the source topic. The offsets are valid only for this ID. */
  topicId: z.string(),
  /** Per partition: every record below this offset has been copied or deliberately skipped. */
  offsets: z.array(z.number().int().nonnegative()),
  /**
   * The source's end offsets at the time when the bridge found its local Kafka empty. Records below them must be
   * backfilled. Null once the backfill has finished.
   */
  historyTo: z.array(z.number().int().nonnegative()).nullable(),
})
export type BridgeSource = z.infer<typeof bridgeSource>

export const bridgeCheckpoint = bridgeSource.extend({
  /** The highest epoch that the bridge knew. */
  epoch: z.number().int().nonnegative(),
})
export type BridgeCheckpoint = z.infer<typeof bridgeCheckpoint>

/** GET /positions on a bridge. Omits sources that were never read. `refused` counts records with a stale epoch. */
export const positionsReply = z.object({
  region: regionName,
  epoch: z.number(),
  sources: z.array(bridgeSource),
  copied: z.number(),
  refused: z.number(),
})
export type PositionsReply = z.infer<typeof positionsReply>
