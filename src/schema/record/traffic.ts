// The traffic between the services of a compose stack, as their pods count it. Times are in ms from the drill's origin.
import { z } from 'zod'

/**
 * The caller name under which the traffic of all load clients is recorded. It contains a space, so no service can have
 * it.
 */
export const loadClients = 'load clients'

export type TrafficCounter = 'connections' | 'messages' | 'replies'

/** One count for each interval. */
const counts = z.array(z.int()).readonly()

const flow = z.object({
  /** A service, or the address of a host without a pod. */
  callee: z.string(),
  protocol: z.enum(['tcp', 'udp']),
  port: z.int(),
  /** The TCP connections that the callee accepted. */
  connections: counts,
  /** The UDP datagrams and the TCP segments with the flag PSH that the caller sent, including retransmissions. */
  messages: counts,
  /** The same count for the other direction. */
  replies: counts,
})
export type Flow = z.infer<typeof flow>

/** The traffic on the connections that one service, or the load client of one area, has opened. */
export const callerTraffic = z.object({
  caller: z.string(),
  /** The end of each interval. They last about a second, and begin before the drill. Empty if nothing could be counted. */
  endsMs: z.array(z.number()).readonly(),
  flows: z.array(flow).readonly(),
  /** By address outside the world, the ends of the intervals in which the caller tried to connect to it. */
  blockedMs: z.record(z.string(), z.array(z.number()).readonly()).optional(),
})
export type CallerTraffic = z.infer<typeof callerTraffic>
