// Run-queue delay: the time that a thread was ready to run but had no CPU.
import { z } from 'zod'
import { signedNanoseconds } from '../nanoseconds.ts'

/**
 * Between two readings of the monotonic clock, the longest that any thread of a container waited for a CPU was
 * `waitMs`.
 */
const cpuWaitInterval = z.object({
  fromNs: signedNanoseconds,
  toNs: signedNanoseconds,
  waitMs: z.number().min(0),
  /** The fractions of the host's CPUs that the world and other programs used. Absent if the system runs elsewhere. */
  usage: z.object({ world: z.number(), others: z.number() }).optional(),
})
export type CpuWaitInterval = z.infer<typeof cpuWaitInterval>

/** Oldest first. */
export const cpuWaitIntervals = z.array(cpuWaitInterval)

/** One line of the CPU monitor's output: the use of a Docker host's CPUs in about one second. */
export const cpuReading = z.object({
  fromNs: signedNanoseconds,
  toNs: signedNanoseconds,
  /** The CPU time that was available: the length of the interval times the number of CPUs. */
  capacityMs: z.number().positive(),
  idleMs: z.number(),
  /** The CPU time of Docker's own daemons. */
  engineMs: z.number(),
  /** By ID, the containers that ran. `waitMs` is that of the thread that waited longest, without throttling. */
  containers: z.record(z.string(), z.object({ cpuMs: z.number(), waitMs: z.number() })),
})
export type CpuReading = z.infer<typeof cpuReading>
