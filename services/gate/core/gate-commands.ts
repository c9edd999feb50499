// The I/O commands and callbacks that the gate's procedures need from the process that runs them.
import type { ErrorReply, OrderReply } from '#services/shared/reference/order.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { CommitMode } from '#services/shared/reference/topology.ts'
import type { Procedure } from '#services/shared/procedure.ts'

/** An HTTP status and its body. */
export interface WriteResponse {
  readonly status: number
  readonly body: OrderReply | ErrorReply
}

/** Result of forwarding a write to another region's gate. */
export type ForwardResult =
  | { readonly kind: 'answered'; readonly answer: WriteResponse }
  /** The write was definitely not applied. */
  | { readonly kind: 'refused' }
  | { readonly kind: 'lost' }

/** Result of sending a write to the local app. docs/learn/app-contract.md defines the app's responses. */
export type AppWriteResult =
  /** The app is at its concurrency limit and the write was not sent. A retry would only lengthen the queue. */
  | { readonly kind: 'full'; readonly reason: string }
  /** The app is unreachable or reports that it changed nothing. A retry may succeed. */
  | { readonly kind: 'not-done'; readonly reason: string }
  /** The app rejected the request as invalid and changed nothing. A retry would fail too. */
  | {
      readonly kind: 'refused'
      readonly status: number
      readonly error: string
      readonly reason: string
    }
  /** No response, or one that does not reveal whether the write was applied. */
  | { readonly kind: 'unanswered'; readonly reason: string }
  /** COMMIT succeeded. `reply` contains the epoch. */
  | { readonly kind: 'committed'; readonly status: 200 | 201; readonly reply: OrderReply }

export interface PostgresSnapshot {
  /** Latest epoch visible in Postgres, and its region; 0 and null before the first epoch. */
  readonly epoch: number
  readonly region: Region | null
  readonly isPrimary: boolean
  /** Last replayed LSN. It advances while a standby is replicating. */
  readonly replayed: string
  /** Epoch in the names of the synchronous standbys; 0 if commits need no confirmation. */
  readonly confirmingEpoch: number
}

export interface GateCommands<Write> {
  /** @returns null on timeout. @throws if Postgres is unreachable */
  pollPostgres(): PostgresSnapshot | null
  /** Begins a small write transaction that tests whether commits succeed. */
  beginProbe(): void
  /** @param commits false to roll back. @returns whether the commit succeeded with the required replication */
  endProbe(commits: boolean): boolean
  /**
   * Makes Postgres reject the app's new writes until `reopen`, and waits for the running ones.
   * @returns an LSN that covers all writes. @throws if a transaction is still active at `deadlineMs`
   */
  settle(deadlineMs: number): string
  reopen(): void
  /** Waits for the write transactions that are open now, without blocking others. @throws if one outlasts `withinMs` */
  awaitWriters(withinMs: number): void
  /** @throws unless the local app answers a read from its database */
  probeApp(): void
  /** @throws unless the gate responds on the route of forwarded writes */
  probeGate(region: Region): void

  /** Sends a write to the local app, which may still complete it after `deadlineMs`. */
  serve(write: Write, deadlineMs: number): AppWriteResult
  /** Forwards a write to another gate, which waits up to `holdMs` for its region to become ready. */
  handOver(to: Region, write: Write, holdMs: number, deadlineMs: number): ForwardResult
  /** Waits until the condition is true, for at most `withinMs`. */
  until(condition: () => boolean, withinMs: number): void
  pause(ms: number): void
  /** Waits for at most `checkIntervalMs`. */
  untilNextCheck(): void
}

export type Steps<Write, Result> = Procedure<GateCommands<Write>, Result>

/** Configuration and synchronous callbacks of the gate's procedures. */
export interface GatePorts<Write> {
  readonly region: Region
  readonly dataSet: string
  readonly commit: CommitMode
  /** How long clients may cache this region's address; 0 by default. */
  readonly cacheLifetimeMs?: number | undefined
  /** ID of this process run. Monotonic timestamps from different runs are not comparable. */
  readonly run: string
  /** Monotonic clock on which permits expire. */
  readonly nowNs: () => bigint
  readonly nowMs: () => number
  readonly isStopped: () => boolean
  /** Whether the local app is responding. */
  readonly isServing: () => boolean
  /** Runs a procedure in the background. It must not throw. */
  readonly start: (steps: Steps<Write, void>) => void
  /** Re-evaluates the conditions of all pending `until` commands. */
  readonly wake: () => void
  /** Wakes the outbox relay after a write or a permit change. */
  readonly relay: () => void
  /** Rejects the writes queued for the app, so that they are rerouted. */
  readonly turnAway: (reason: string) => void
  readonly note: (kind: GateEvent, epoch: number, reason: string) => void
  readonly warn: (reason: string) => void
  /** Reports a decision, for the simulator's coverage statistics. */
  readonly decided: (decision: string, kind: string) => void
}

export type GateEvent = 'write-region' | 'ready' | 'not-ready' | 'drain' | 'drained' | 'drain-ended'
