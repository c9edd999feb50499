// An event in a drill's timeline. Controllers log their events and serve them from memory (GET /events?from=N).
import { z } from 'zod'
import { hybridStamp } from './hybrid-stamp.ts'
import { signedNanoseconds } from './nanoseconds.ts'
/**
 * Metrics are computed from the following kinds. Any other kind is informational.
 * `suspect`: a controller suspects the primary (detail.region).
 * `epoch-taken`: compare-and-swap won.
 * `promised`: one node promised (detail.region, detail.position).
 * `fenced`: majority of promises, or fence device confirmed, or lease expired (detail.way).
 * `promote`: the promotion was requested (detail.region).
 * `promoted`: the epoch's first commit has its quorum.
 * `steered`: the write region was published.
 * `followed`: a standby streams from the new primary.
 * `refused`: the data loss limit or a quorum rule prevented a promotion.
 * `switchover`: a planned switchover began (detail.to).
 * `switchover-aborted`: the switchover that claimed this epoch was rolled back.
 * `region-down`, `region-up`: a steering agent stopped or resumed using a region because of its health (detail.region).
 * `writes-moved`: a steering agent now sends writes elsewhere (detail.from, detail.to).
 * `route-moved`: an edge router's route changed (detail.from and detail.to, which may be null; detail.brokenConnections).
 * `traffic-changed`: a steering agent accepted new overrides (detail.shifts, detail.drained).
 */
export const timelineEvent = z.object({
  /** Monotonic nanoseconds of the machine that it happened on. The harness converts them to the hub's clock. */
  atNs: signedNanoseconds,
  /** The error bound (±) of that conversion; absent for an event on the hub. */
  clockErrorMs: z.number().optional(),
  /** Hybrid logical timestamp, which orders causally related events across machines. Absent in harness events. */
  hybrid: hybridStamp.optional(),
  source: z.enum(['controller', 'agent', 'gate', 'app', 'bridge', 'objects', 'wan', 'client', 'steering', 'harness']),
  site: z.string(),
  kind: z.string(),
  dataSet: z.string().optional(),
  epoch: z.number().optional(),
  /** One sentence that gives the observation and the resulting decision. */
  reason: z.string(),
  detail: z.record(z.string(), z.unknown()).optional(),
})
export type TimelineEvent = z.infer<typeof timelineEvent>

/** GET /events?from=N: events from index N on. With `&waitMs=M`, waits up to M ms for the first one. */
export const eventsReply = z.object({ next: z.number(), events: z.array(timelineEvent) })
