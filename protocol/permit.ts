// What the holder of an epoch tells apps, bridges and DNS servers (HTTP on their ports.control, bearer token `control`).
import { z } from 'zod'
import { lsn } from './epoch.ts'
import { regionName } from './sites.ts'

/**
 * When the primary region's app asked for a permit, in a run of its own and on its own monotonic clock. Whoever grants the permit gives
 * this back as it is: the number says nothing on another machine. The first one is the answer to POST /permit-request, each later one
 * that to a permit.
 */
export const permitRequest = z.strictObject({ run: z.string(), atNs: z.string() })
export type PermitRequest = z.infer<typeof permitRequest>

/**
 * PUT /permit, to the same app, every `permitRenewMs`. Valid for `validForMs` from the app's own request on, never from the receipt.
 * The answer is the app's next request. An app refuses (409) a permit of a lower epoch than one it has seen, and one that answers a
 * request of another run.
 */
export const permit = z.strictObject({
  dataSet: z.string(),
  epoch: z.number().int().positive(),
  region: regionName,
  request: permitRequest,
  validForMs: z.number().positive(),
})
export type Permit = z.infer<typeof permit>

/** PUT /write-region, to every app, bridge and DNS server: the steer effect. Lower epochs are refused (409). */
export const writeRegion = z.strictObject({
  dataSet: z.string(),
  epoch: z.number().int().positive(),
  region: regionName,
})
export type WriteRegion = z.infer<typeof writeRegion>

/**
 * POST /drain, to the primary's app before a planned switchover: hold new writes (do not fail them), answer as soon as every
 * write in flight has its commit record in the local WAL (its session waits for nothing but synchronous replication), with the
 * WAL position that covers them all. From then on the app writes nothing to its Postgres, is not ready for reads, and forwards
 * held and new writes to `forwardTo`'s app, for at most `holdMs`; if `forwardTo` is the app's own region they are kept. A write
 * region of a later epoch ends the drain: writes go there, or on locally. DELETE /drain takes it back. 409 unless `epoch` is
 * above every epoch that the app knows of; 503 if the writes did not settle within 1.5 s.
 */
export const drainRequest = z.strictObject({
  dataSet: z.string(),
  epoch: z.number().int().positive(),
  forwardTo: regionName,
  holdMs: z.number().positive(),
})
export const drainReply = z.object({ drained: z.boolean(), inFlight: z.number(), lsn: lsn, atNs: z.string() })

/**
 * POST /leave, to a gate that is about to be stopped: for so long it says that it is not ready for reads, and answers them all the same.
 * The gate of the write region stays ready.
 */
export const leaveRequest = z.strictObject({ forMs: z.number().positive() })

export const permitRenewMs = 500
/** Longer than an etcd leader election (see services/etcd): async mode would otherwise stop at each. */
export const permitValidMs = 3000
