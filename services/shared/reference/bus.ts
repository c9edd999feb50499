// The event bus: partitioning of orders, and the status of relays and consumers.
import { z } from 'zod'
import { regionName } from '#schema/topology/sites.ts'
import { copiesPartition } from '../bridge.ts'
import { redisMemoryUsage } from './capacity.ts'

/** The partition to which the relay writes an order's events: the first 32 bits of the order's id, modulo. */
export function partitionOf(orderId: string): number {
  return Number.parseInt(orderId.slice(0, 8), 16) % copiesPartition
}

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
