// The logins of the load clients that the app rejected during a drill, and the tests of why it did.
import { z } from 'zod'
import { controlTry, loginRetry, suspectedLogout } from '../load/logins.ts'

const recordedLogout = suspectedLogout.extend({
  area: z.string(),
  /** In ms from the origin. */
  atMs: z.number(),
  /** A further attempt with the old login, after the load. Only a few logouts of each fault get one. */
  retry: loginRetry.optional(),
})
export type RecordedLogout = z.infer<typeof recordedLogout>

export const loginEvidence = z.object({
  /** In chronological order. */
  logouts: z.array(recordedLogout).readonly(),
  /** The attempts with a login that was made after the load, and was otherwise left idle. They show whether it expires. */
  control: z.array(controlTry).readonly(),
})
