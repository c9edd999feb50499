// Run-queue delay: the time that a process was ready to run but had no CPU.
import { z } from 'zod'
import { signedNanoseconds } from './nanoseconds.ts'

/** Between two readings of the monotonic clock, the main thread of a process waited `waitMs` for a CPU. */
const cpuWaitInterval = z.object({ fromNs: signedNanoseconds, toNs: signedNanoseconds, waitMs: z.number().min(0) })
export type CpuWaitInterval = z.infer<typeof cpuWaitInterval>

/** The reply to GET /cpu-wait?afterNs=N: the intervals that began at N or later, oldest first. */
export const cpuWaitIntervals = z.array(cpuWaitInterval)
