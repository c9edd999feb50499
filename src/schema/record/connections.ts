// The connections that a fault has broken and the apps still hold.
import { z } from 'zod'

/**
 * The state of a broken connection.
 * `hung`: it waits for an acknowledgement or a reply that will never come.
 * The other states are known only in an emulated failover.
 * `active`: it is read-only, and was used after the database's return.
 * `idle`: it was not used since it broke.
 * `connecting`: it is an attempt to connect to the old address.
 */
const heldState = z.enum(['hung', 'active', 'idle', 'connecting'])
export type HeldState = z.infer<typeof heldState>

const heldConnections = z.object({ service: z.string(), store: z.string(), state: heldState, count: z.int() })
export type HeldConnections = z.infer<typeof heldConnections>

/**
 * A burst of concurrent requests, sent after the recovery time limit to exercise the broken connections that the load
 * had not used.
 */
const burst = z.object({
  sent: z.int(),
  /** The number of requests that failed, including those that timed out. */
  failed: z.int(),
  timedOut: z.int(),
  /** The services that used or closed a broken connection meanwhile. */
  reached: z.array(z.string()).readonly(),
})
export type Burst = z.infer<typeof burst>

/** The writes of the apps that a demoted server has refused so far. */
export const refusals = z.object({
  total: z.int(),
  /** The refusals on connections that are still open. */
  onOpen: z.int(),
})
export type Refusals = z.infer<typeof refusals>

/** One observation of the apps' pools. Times are in ms from the drill's origin. */
export const connectionCount = z.object({
  /** The ID of the fault that broke the connections. */
  fault: z.string(),
  atMs: z.number(),
  held: z.array(heldConnections).readonly(),
  /** The time at which the oldest hung connection had certainly begun to wait. */
  hungSinceMs: z.number().optional(),
  /** In an emulated failover, the services that have closed any connection that they had before it. */
  discardedBy: z.array(z.string()).readonly().optional(),
  /** The bursts of concurrent requests that were sent before this count. */
  bursts: z.array(burst).readonly().optional(),
  /** Set if the demoted server can count the writes that it has refused. */
  refusals: refusals.optional(),
  /** Set if the server refused a further connection, because the apps had opened too many. */
  isServerFull: z.literal(true).optional(),
})
export type ConnectionCount = z.infer<typeof connectionCount>

/** The broken connections in these states, or in any state if none is given. */
export function heldIn(count: ConnectionCount | undefined, ...states: HeldState[]): readonly HeldConnections[] {
  return (count?.held ?? []).filter(({ state }) => states.length === 0 || states.includes(state))
}

export function totalOf(held: readonly HeldConnections[]): number {
  return held.reduce((sum, { count }) => sum + count, 0)
}

export function ownersOf(held: readonly HeldConnections[]): string {
  return [...new Set(held.map(({ service }) => service))].join(' and ')
}

export const isClean = ({ held, isServerFull }: ConnectionCount): boolean => held.length === 0 && !isServerFull
