// The time that a command has spent on each phase of a drill.
import { z } from 'zod'

export const timeSpent = z
  .array(z.object({ phase: z.string(), durationMs: z.number() }))
  .readonly()
  .describe(
    'The time of each phase, from the start of the command or the end of the previous case until the record was complete. The phases do not overlap. Their names may change between releases.',
  )
export type TimeSpent = z.infer<typeof timeSpent>

/** Adds up the phases of the same name. */
export function totalTimeSpent(parts: readonly TimeSpent[]): TimeSpent {
  return Array.from(
    Map.groupBy(parts.flat(), ({ phase }) => phase),
    ([phase, same]) => ({ phase, durationMs: same.reduce((sum, { durationMs }) => sum + durationMs, 0) }),
  )
}
