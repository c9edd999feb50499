// What the gate's steps ask of the process that carries them out. A write is what a client has sent; the region's app does it.
import type { ErrorReply, OrderReply } from '#protocol/order.ts'
import type { Region } from '#protocol/sites.ts'
import type { CommitMode } from '#protocol/topology.ts'
import type { Procedure } from '#runtime/procedure.ts'

/** An HTTP status and its body. */
export interface Answer {
  readonly status: number
  readonly body: OrderReply | ErrorReply
}

/** What came of a write that was given to the gate of another region. */
export type HandedOver =
  | { readonly kind: 'answered'; readonly answer: Answer }
  /** It has certainly not been done. */
  | { readonly kind: 'refused' }
  | { readonly kind: 'lost' }

/** What the region's app says of a write that it was given. What its answers mean: docs/how-to/bring-your-own-app.md. */
export type Served =
  /** It has too many writes already, and was not given this one: another try would only make the queue longer. */
  | { readonly kind: 'full'; readonly reason: string }
  /** It can't be reached, or says that it did nothing: another try may succeed. */
  | { readonly kind: 'not-done'; readonly reason: string }
  /** It refuses the request itself, and did nothing: another try would end the same. */
  | {
      readonly kind: 'refused'
      readonly status: number
      readonly error: string
      readonly reason: string
      readonly home?: string
    }
  /** No answer, or none that says what was done. */
  | { readonly kind: 'unanswered'; readonly reason: string }
  /** Its COMMIT was answered with success. `reply` says under which epoch. */
  | { readonly kind: 'committed'; readonly status: 200 | 201; readonly reply: OrderReply }

export interface Seen {
  /** The last epoch that can be seen in Postgres; 0 and null before the first one. */
  readonly epoch: number
  readonly region: Region | null
  readonly isPrimary: boolean
  /** Changes as a standby replays. */
  readonly replayed: string
  /** The epoch of the followers that confirm commits; 0 if nobody has to. */
  readonly confirmingEpoch: number
}

export interface GateCommands<Write> {
  /** @returns null if no answer came in time. @throws if there is nobody to answer */
  lookAtPostgres(): Seen | null
  /** A transaction that writes something small. */
  beginProbe(): void
  /** @param commits else it is taken back. @returns whether it was committed, and confirmed as the commit mode asks for */
  endProbe(commits: boolean): boolean
  /**
   * From its beginning on until `reopen`, Postgres refuses each write that the app begins.
   * @returns a position in the WAL that covers all that was written. @throws if something is still at work at `deadlineMs`
   */
  settle(deadlineMs: number): string
  reopen(): void

  /** Passes a write to the region's app, which goes on with it whatever becomes of its answer. */
  serve(write: Write, deadlineMs: number): Served
  /** The other gate keeps the write for `holdMs` until its region is ready. */
  handOver(to: Region, write: Write, holdMs: number, deadlineMs: number): HandedOver
  /** Ends as soon as the condition holds, or after so long. */
  until(condition: () => boolean, withinMs: number): void
  pause(ms: number): void
  /** Waits for at most `checkIntervalMs`. */
  untilNextCheck(): void
}

export type Steps<Write, Result> = Procedure<GateCommands<Write>, Result>

/** What takes no time, and what the gate tells. */
export interface GatePorts<Write> {
  readonly region: Region
  readonly dataSet: string
  readonly commit: CommitMode
  /** Which run of the process this is: its clock may be another one's. */
  readonly run: string
  /** Of the process's monotonic clock, which permits are measured by. */
  readonly nowNs: () => bigint
  readonly nowMs: () => number
  readonly isStopped: () => boolean
  /** Whether the region's app answers. */
  readonly isServing: () => boolean
  /** Steps that nobody waits for; they don't fail. */
  readonly start: (steps: Steps<Write, void>) => void
  /** Whoever waits for a condition looks at it again. */
  readonly wake: () => void
  /** There may be events to send, or a permit to send them under. */
  readonly relay: () => void
  /** Whoever waits for the app to take a write goes another way. */
  readonly turnAway: (reason: string) => void
  readonly note: (kind: GateEvent, epoch: number, reason: string) => void
  readonly warn: (reason: string) => void
  /** Which decisions are met; for whoever counts them. */
  readonly decided: (what: string, kind: string) => void
}

export type GateEvent = 'write-region' | 'ready' | 'not-ready' | 'drain' | 'drained' | 'drain-ended'
