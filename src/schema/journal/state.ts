// The state of an app after a failover or a restore, as it appears in a journal.
import { z } from 'zod'

const stateRow = z.object({
  /** Such as `Files` or `Database (postgres)`. */
  name: z.string(),
  /** `SERVICE:PATH`, or the name of a service. */
  location: z.string(),
  /** Such as `in a volume`. */
  place: z.string().optional(),
  /** How this state is transferred to the container that takes over. */
  transfer: z.string(),
  /**
   * `verified`: there is evidence that the state arrived. `needed`: the state stayed behind, and a request was affected
   * by its absence.
   */
  status: z.enum(['verified', 'needed', 'not-tested']),
  evidence: z.string(),
  loss: z.string(),
})
export type StateRow = z.infer<typeof stateRow>

export const stateReport = z.object({
  /** The number of pages, images and downloads that were compared. */
  comparedPages: z.int(),
  /** How the other region took over, such as `db was promoted in region b`. Only for a generated second region. */
  takeover: z.string().optional(),
  rows: z.array(stateRow).readonly(),
  /**
   * `command` is the last operator command before the page broke. `symptom` completes a sentence about the page, such
   * as `has status 404`.
   */
  brokenPages: z.array(z.object({ command: z.string().optional(), name: z.string(), symptom: z.string() })).readonly(),
  /**
   * The changes that would transfer the state that requests lacked. `isCommand` marks a topology setting, which is
   * displayed verbatim like a command.
   */
  fixes: z.array(z.object({ text: z.string(), isCommand: z.literal(true).optional() })).readonly(),
})
export type StateReport = z.infer<typeof stateReport>
