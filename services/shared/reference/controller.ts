// The controller's HTTP API for operators and the harness (on ports.control, with the bearer token `control`).
import { z } from 'zod'
import { regionName } from '#schema/topology/sites.ts'
import { agentStatus } from './agent.ts'
import { epochRecord } from './epoch.ts'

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
  /** The move that this controller is running; null if idle. `to` is null until a failover has chosen a region. */
  move: z
    .object({
      kind: z.string(),
      from: regionName.nullable(),
      to: regionName.nullable(),
      phase: z.string(),
      ageMs: z.number(),
    })
    .nullable(),
})
export type ControllerStatus = z.infer<typeof controllerStatus>

/** Skips the probes before a planned move, and continues as a failover where the move would be aborted. */
const force = z.boolean().default(false)
/** POST /switchover, to the target's controller: moves the primary without data loss or failed requests. */
export const switchoverRequest = z.strictObject({ dataSet: z.string(), to: regionName, force })
/**
 * POST /failover: forces a failover. `acceptDataLoss` overrides the data loss limit of `commit: async` and allows a
 * failover after disk loss. With `commit: quorum` the option is rejected unless a disk was lost.
 */
export const failoverRequest = z.strictObject({
  dataSet: z.string(),
  to: regionName.optional(),
  acceptDataLoss: z.boolean().default(false),
  /** If the loss of disks must be accepted, first restores one of them from backups. */
  restore: z.boolean().default(false),
})
/** Time limit of a failover with `restore`, ms. */
export const restoreTimeoutMs = 30 * 60_000
/** Response to a switchover or failover. The status is 409 unless it completed. */
export const moveReply = z.object({
  /** `refused`: nothing changed. `aborted`: rolled back to the old primary. `failed`: any other or an unknown result. */
  outcome: z.enum(['completed', 'refused', 'aborted', 'failed']),
  epoch: z.number(),
  primary: regionName.nullable(),
  reason: z.string(),
})
export type MoveReply = z.infer<typeof moveReply>
