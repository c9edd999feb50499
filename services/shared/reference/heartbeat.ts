// Heartbeats: sent by UDP to every controller's servicePorts.heartbeat, periodically and at once on a change. Wire format: services/shared/clients/heartbeat.ts.
// Controllers and agents both send them, so that one stalled process is not mistaken for a lost region.
import { z } from 'zod'
import { hybridStamp } from '#schema/load/hybrid-stamp.ts'
import { regionName } from '#schema/topology/sites.ts'
import { agentStatus } from './agent.ts'
import { position } from './epoch.ts'
import { mapStores, storeNames } from './stores.ts'
import { maxEpoch } from './epoch-limits.ts'

export const heartbeatIntervalMs = 100
/** The interval of a healthy standby's agent and controller, on which no failure detection depends. */
export const standbyHeartbeatIntervalMs = 200

const common = {
  /** Receivers ignore heartbeats of other data sets. */
  dataSet: z.string(),
  region: regionName,
  incarnation: z.string(),
  seq: z.number().int().nonnegative(),
  hybrid: hybridStamp,
  /** The sender's maximum event loop lag in the last second ("local health" in the Lifeguard paper). */
  lateMs: z.number(),
}

/** Includes the full status, so that a failover candidate knows all WAL positions in advance. */
export const agentHeartbeat = z.object({ from: z.literal('agent'), ...common, status: agentStatus })

export const controllerHeartbeat = z.object({
  from: z.literal('controller'),
  ...common,
  /** The sender's monotonic clock, ms. Comparable only with other heartbeats of the same incarnation. */
  sentMs: z.number(),
  /** The latest epoch that this controller knows. `holdsEpoch` is true if this process is its leader. */
  epoch: z.number().max(maxEpoch),
  holdsEpoch: z.boolean(),
  etcdReachable: z.boolean(),
  /** Regions whose primary this controller suspects now, and why. */
  suspects: z.array(z.object({ region: regionName, why: z.string() })),
  /**
   * With `commit: async`, the previous primary's last known WAL position, shared with controllers that cannot reach it.
   * The position arrived between `earliestMsAgo` and `receivedMsAgo`. `primaryMsAgo` is the time since the node last
   * reported being primary; null if it never did.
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
  local: z.object({ app: z.boolean(), ...mapStores(storeNames, () => z.boolean()) }),
})

export const heartbeat = z.discriminatedUnion('from', [agentHeartbeat, controllerHeartbeat])
export type Heartbeat = z.infer<typeof heartbeat>
export type AgentHeartbeat = z.infer<typeof agentHeartbeat>
export type ControllerHeartbeat = z.infer<typeof controllerHeartbeat>
