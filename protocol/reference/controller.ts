// The controller's HTTP API for operators and the harness (on ports.control, with the bearer token `control`).
import { z } from 'zod'
import { agentStatus } from './agent.ts'
import { epochRecord } from './epoch.ts'
import { regionName } from '../sites.ts'

/** GET /status. `epoch` is null until the first epoch has been claimed. */
export const controllerStatus = z.object({
  region: regionName,
  incarnation: z.string(),
  epoch: epochRecord.nullable(),
  holdsEpoch: z.boolean(),
  etcd: z.object({ reachable: z.boolean(), leader: regionName.nullable() }),
  suspects: z.array(z.object({ region: regionName, why: z.string() })),
  /** Last known status of each agent, and how long ago its heartbeat came, ms (null: never). */
  agents: z.array(
    z.object({ region: regionName, receivedMsAgo: z.number().nullable(), status: agentStatus.nullable() }),
  ),
  /** The operation in progress (`failover` or `switchover`); null if idle. */
  busy: z.string().nullable(),
})
export type ControllerStatus = z.infer<typeof controllerStatus>

/** POST /switchover: moves the primary without data loss. Returns 409 unless the target is a caught-up standby. */
export const switchoverRequest = z.strictObject({ dataSet: z.string(), to: regionName })
/** POST /failback: a switchover to the home region. */
export const failbackRequest = z.strictObject({ dataSet: z.string() })
/**
 * POST /failover: forces a failover. `acceptDataLoss` overrides the data loss limit of `commit: async` and allows a
 * failover after disk loss. With `commit: quorum` the option is rejected unless a disk was lost.
 */
export const failoverRequest = z.strictObject({
  dataSet: z.string(),
  to: regionName.optional(),
  acceptDataLoss: z.boolean().default(false),
})
/** Response to a switchover, failback or failover. A 409 response has `done: false` and a reason. */
export const moveReply = z.object({
  done: z.boolean(),
  epoch: z.number(),
  primary: regionName.nullable(),
  reason: z.string(),
})
export type MoveReply = z.infer<typeof moveReply>
