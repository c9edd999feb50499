// One line of samples.ndjson: the state of the world and the machine, sampled about once a second during a drill.
import { z } from 'zod'
import { nodeStates } from './agent.ts'
import { cpuWaitIntervals } from './cpu-wait.ts'
import { lsn } from './epoch.ts'
import { signedNanoseconds } from './nanoseconds.ts'
import { regionName, siteName } from './sites.ts'

export const sample = z.object({
  /** Monotonic nanoseconds. */
  atNs: signedNanoseconds,
  /** The Postgres status of each region whose agent responded. */
  nodes: z.record(
    regionName,
    z.object({
      state: z.enum(nodeStates),
      /** Epoch of the last flushed record, and the position: written (primary) or replayed (standby). */
      epoch: z.number().nullable(),
      lsn: lsn.nullable(),
      following: regionName.nullable(),
      streaming: z.boolean(),
      epochCommitted: z.boolean(),
    }),
  ),
  /** Directed pairs of sites between which no packet passes, `a>b`; null: the WAN did not answer. */
  cut: z.array(z.templateLiteral([siteName, '>', siteName])).nullable(),
  /** Run-queue delay fetched since the previous sample, by host (`gate.a`). Each interval has its own times. */
  cpuWait: z.record(z.string(), cpuWaitIntervals).optional(),
  machine: z.object({
    /** CPU utilization since the previous sample, 0..1. */
    busyShare: z.number().nullable(),
    /** Maximum event loop lag of the harness since the previous sample. */
    lateMs: z.number(),
  }),
})
export type Sample = z.infer<typeof sample>
