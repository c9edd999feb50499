// The event bus: topic layout, and the status reports of bridges and consumers.
import { z } from 'zod'
import { redisMemoryUsage } from './capacity.ts'
import { regionName } from '../sites.ts'

/**
 * The partition of topic `orders` that holds the copies of other regions' events. The region's relay writes to the partitions below it,
 * so other regions can fetch its events without fetching the copies.
 */
export const copiesPartition = 3

/** Number of partitions of topic `orders` in every region. */
export const ordersPartitions = copiesPartition + 1

/** Longest wait of a consumer's fetch, in ms. The broker answers as soon as a record arrives. */
export const longPollMs = 5000

/** The partition to which the relay writes an order's events: the first 32 bits of the order's id, modulo. */
export function partitionOf(orderId: string): number {
  return Number.parseInt(orderId.slice(0, 8), 16) % copiesPartition
}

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

/**
 * GET /bus: the status of a region's consumer and relay. The consumer's counters are stored in Redis, atomically with
 * the projection, so `projection` is null if Redis is unreachable.
 */
export const busReply = z.object({
  region: regionName,
  projection: z
    .object({
      /** Records received, including repeats when the projection is rebuilt. */
      delivered: z.number(),
      /** Records dropped because their event had already been applied. */
      duplicates: z.number(),
      /** Records rejected because the local relay wrote them in a stale epoch. */
      refused: z.number(),
      applied: z.number(),
      /** Distinct event ids applied. `applied` above it means that an event was applied twice. */
      distinct: z.number(),
      memory: redisMemoryUsage,
    })
    .nullable(),
  relay: z.object({
    active: z.boolean(),
    sent: z.number(),
    /** Sent, and not yet known to be in every region. */
    unconfirmed: z.number(),
    /** Age of the oldest unconfirmed event; 0 if there is none, null if the relay is inactive. */
    behindMs: z.number().nullable(),
    done: z.number(),
  }),
})
export type BusReply = z.infer<typeof busReply>
