// What the steps of a node need done: by the agent on a real Postgres, by the simulator on a modelled one.
import type { History } from '#protocol/epoch.ts'
import type { Region } from '#protocol/sites.ts'
import type { CommitMode } from '#protocol/topology.ts'
import type { Procedure } from '#runtime/procedure.ts'
import type { FollowOrder, Fork, Kept, TurnedAway } from './decisions.ts'
import type { StreamStart } from './replication-anticipation.ts'

/** `crashed`: it ended without having been told to. */
export type ServerState = 'stopped' | 'starting' | 'up' | 'crashed'

/** Ends the waits of whoever was given it. */
export interface StopSignal {
  readonly aborted: boolean
  /** @throws the reason of the end */
  throwIfAborted(): void
}

export interface Stop<Signal extends StopSignal> {
  readonly signal: Signal
  abort(reason: Error): void
}

/** Each takes its time, and may fail. Where a `signal` is given, it ends with the signal's reason once that is aborted. */
export interface NodeCommands<Signal extends StopSignal> {
  /** Returns once it is on disk. */
  save(kept: Kept): void
  /**
   * Settings that Postgres reads at its start, or at `reload`. `standbys`: who confirms commits, as `synchronous_standby_names`.
   * `follow`: from whom to take WAL; `start`: what Postgres will ask for, where that is certain.
   */
  configure(commit: CommitMode, standbys: string, follow: FollowOrder | null, start: StreamStart | null): void
  /** As a standby. Returns once the process runs. */
  start(): void
  /** `immediate`: no goodbye to anybody, as a fence must be; `fast`: a clean end. */
  stop(how: 'immediate' | 'fast'): void
  /** Returns once Postgres answers: a standby does once it is consistent. Fails if it ends before, or if `isHopeless`. */
  ready(isHopeless: () => boolean, signal: Signal): void
  /** Fails if one is left after so long. */
  awaitNoReceiver(withinMs: number): void
  /** The end of the WAL of a standby that has no source. */
  findEndOfWal(signal: Signal): string
  /** The timelines that the node knows of. */
  readForks(): readonly Fork[]
  /** Returns once Postgres takes writes. Fails if its new timeline does not begin at `startLsn`. */
  promotePostgres(epoch: number, startLsn: string, signal: Signal): void
  /** Returns once a commit that writes the epoch's number has its quorum. */
  commitEpoch(epoch: number, signal: Signal): void
  /** One of two nodes: its own disk confirms its commits, until `signal` is aborted. Returns once it does. */
  confirmItself(epoch: number, signal: Signal): void
  /** Returns once nobody but followers confirms. */
  awaitOthersOnly(epoch: number, signal: Signal): void
  /** Puts the transactions between two LSNs into a file. */
  exportTail(epoch: number, fromLsn: string, toLsn: string): void
  /** Whether the node of that region accepts sessions and is a primary. */
  seesPrimary(region: Region, signal: Signal): boolean
  /** Gives Postgres the new timeline of the epoch, if this node was told of it. */
  expectTimeline(epoch: number, endLsn: string | null, signal: Signal): StreamStart | null
  /** @returns the LSN to which the cluster went back; null if that failed, or nothing was seen to do */
  rewind(primary: Region, signal: Signal): string | null
  baseBackup(primary: Region, signal: Signal): void
  /** The cluster becomes the newest backup of the region, with the archived WAL still to be replayed. @returns its history */
  restoreBackup(signal: Signal): History
  /** Returns as soon as the condition holds, which is looked at again at each `wake`, or after so long. */
  until(condition: () => boolean, withinMs: number, signal: Signal | null): void
  pause(ms: number): void
}

/** An epoch that this node began, and what became of its first commit. */
export interface Begun {
  readonly epoch: number
  readonly startLsn: string
  readonly history: History
  readonly promotedNs: string
  readonly committedNs: string
}

export interface FirstCommit {
  readonly epoch: number
  result: Begun | Error | null
}

export type Steps<Signal extends StopSignal, Result> = Procedure<NodeCommands<Signal>, Result>

/** What takes no time. */
export interface NodePorts<Signal extends StopSignal> {
  readonly regions: readonly Region[]
  readonly region: Region
  readonly serverState: () => ServerState
  /** As the agent's look at Postgres has seen it since the last order. */
  readonly isStreaming: () => boolean
  /** By the present source, in the time of `nowMs`. */
  readonly turnedAway: () => TurnedAway | null
  readonly nowMs: () => number
  /** Monotonic, as text. */
  readonly nowNs: () => string
  readonly newStop: () => Stop<Signal>
  /** Carries steps out beside all others. They never fail. */
  readonly begin: (steps: Steps<Signal, void>) => void
  /** Not a byte of WAL comes through any more, whatever Postgres asks for. */
  readonly cutStream: () => void
  /** The order will be followed: whom it names may be connected to ahead. */
  readonly prepareStream: (order: FollowOrder) => void
  /** What was seen of a stream says nothing of the present order. */
  readonly forgetStream: () => void
  /** Makes Postgres read its settings. */
  readonly reload: () => void
  /** Something has changed that others decide by. */
  readonly changed: () => void
  /** Something has changed that steps may be waiting for. */
  readonly wake: () => void
  readonly note: (kind: string, epoch: number, reason: string, detail?: Readonly<Record<string, unknown>>) => void
  /** `promise`, `promote`, `follow`, `settle`: which way was taken. */
  readonly decided: (what: string, kind: string) => void
}
