// Heartbeats: sent by UDP to every controller's ports.heartbeat, periodically and at once on a change. Wire format: runtime/heartbeat.ts.
// Controllers and agents both send them, so that one stalled process is not taken for a lost region.
import { z } from 'zod'
import { agentStatus } from './agent.ts'
import { position } from './epoch.ts'
import { hybridStamp } from './hybrid-stamp.ts'
import { regionName } from './sites.ts'
import { ofStores, storeNames } from './stores.ts'

export const heartbeatIntervalMs = 100
/** The interval of a healthy standby's agent and controller, on which no failure detection depends. */
export const standbyHeartbeatIntervalMs = 200

const common = {
  /** Each data set has controllers and agents of its own; one of another is not heard. */
  dataSet: z.string(),
  region: regionName,
  incarnation: z.string(),
  seq: z.number().int().nonnegative(),
  hybrid: hybridStamp,
  /** How late the sender's own loop was at worst in the last second, ms (Lifeguard's local health). */
  lateMs: z.number(),
}

/** `agent.followers` and `history` included: a candidate knows positions before it asks. */
export const agentHeartbeat = z.object({ from: z.literal('agent'), ...common, status: agentStatus })

export const controllerHeartbeat = z.object({
  from: z.literal('controller'),
  ...common,
  /** The sender's monotonic clock, ms. Comparable only with other heartbeats of the same incarnation. */
  sentMs: z.number(),
  /** The epoch that this controller knows as current, and whether it holds it in this run. */
  epoch: z.number(),
  holdsEpoch: z.boolean(),
  etcdReachable: z.boolean(),
  /** Regions whose primary this controller suspects now, and why. */
  suspects: z.array(z.object({ region: regionName, why: z.string() })),
  /**
   * `commit: async`: what this controller itself has heard of the last primary's WAL, since others may not hear that node. How long ago
   * it received the position, and at the earliest could have; and when the node last said that it is primary, null: never. All in ms.
   */
  lastPrimary: position
    .extend({
      region: regionName,
      receivedMsAgo: z.number(),
      earliestMsAgo: z.number(),
      primaryMsAgo: z.number().nullable(),
    })
    .nullable(),
  /** Deep probes of the sender's own region. */
  local: z.object({ app: z.boolean(), ...ofStores(storeNames, () => z.boolean()) }),
})

export const heartbeat = z.discriminatedUnion('from', [agentHeartbeat, controllerHeartbeat])
export type Heartbeat = z.infer<typeof heartbeat>
export type AgentHeartbeat = z.infer<typeof agentHeartbeat>
export type ControllerHeartbeat = z.infer<typeof controllerHeartbeat>
