// The control API of a game day: a drill whose steps arrive one at a time, from the dashboard or the CLI.
import { z } from 'zod'

export const gameDayRequest = z.strictObject({
  /** The request's ID. A request that repeats an ID is not executed again, and gets the same reply. */
  id: z.string().min(1).max(200),
  /** A step as in a runbook file, such as `{ heal: 'kill-db' }`. The game day validates it. */
  step: z.union([z.literal('finish'), z.record(z.string(), z.unknown())]),
  /** If false, the reply is sent as soon as the step is accepted. `LiveDrill.steps` shows its outcome. */
  wait: z.boolean().optional(),
})
export type GameDayRequest = z.infer<typeof gameDayRequest>

export const gameDayReply = z.object({
  /** A step that is `refused` has changed nothing. */
  outcome: z.enum(['accepted', 'done', 'refused', 'failed']),
  message: z.string(),
  /** The ID of the step's fault, for `heal`. */
  fault: z.string().optional(),
})
export type GameDayReply = z.infer<typeof gameDayReply>

/** The address of the game day's listener on 127.0.0.1. It is stored in a file that only its owner can read. */
export const gameDayAddress = z.object({ pid: z.number(), port: z.number(), token: z.string() })
export type GameDayAddress = z.infer<typeof gameDayAddress>

/** The part of `LiveDrill` that only a game day has. Times are wall-clock times. */
export const liveGameDay = z.object({
  /**
   * Whether steps are executed now. False while the baseline is measured (steps are then queued), and after `finish`
   * (steps are then refused).
   */
  isOpen: z.boolean(),
  /** Set if it has a hidden fault, which `steps` and `activeFaults` omit. */
  isBlind: z.boolean().optional(),
  /** The game day finishes automatically at this time. */
  endsAtMs: z.number(),
  /** The faults that a `heal` step can name. */
  activeFaults: z.array(
    z.object({ id: z.string(), kind: z.string(), target: z.string(), title: z.string(), sinceMs: z.number() }),
  ),
  /** The containers that no request used before the first step, such as `mail.local`. A fault on one tests nothing. */
  unused: z.array(z.string()).optional(),
  /** The app's address on this machine; null if the workload does not use HTTP. */
  appUrl: z.string().nullable(),
})
export type LiveGameDay = z.infer<typeof liveGameDay>
