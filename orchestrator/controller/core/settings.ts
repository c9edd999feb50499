// The control plane's timeouts and intervals, and a controller's settings.
import type { DataSet } from '#services/shared/reference/data-set.ts'
import { heartbeatIntervalMs, standbyHeartbeatIntervalMs } from '#services/shared/reference/heartbeat.ts'
import type { PatternName } from '#services/shared/reference/patterns/patterns.ts'
import { permitRenewMs, permitValidMs } from '#services/shared/reference/permit.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { CommitMode } from '#services/shared/reference/topology.ts'

export const timings = Object.freeze({
  /**
   * Rule 1: suspect the primary's region, and vote so, when both its controller and its agent are silent for this long.
   */
  witnessMs: 240,
  /** A candidate acts after this much silence. The margin over `witnessMs` lets the other votes cross the WAN. */
  silentMs: 300,
  /** Rule 3: the primary's agent alone is silent. */
  agentSilentMs: 600,
  /** Rule 4: the controller that owns the epoch is silent. */
  controllerSilentMs: 1500,
  /** Rule 5: Postgres is unresponsive or the app is down. */
  unhealthyMs: 2000,
  /** Maximum extension of these limits for a CPU-starved region, and the time over which it decays. */
  maxGraceMs: 400,
  graceFadeMs: 10_000,
  /** A vote that was delayed in transit is ignored for the length of that delay, up to this limit. */
  maxBacklogMs: 200,
  /** The recorded primary is considered down after reporting another role for this long. */
  deposedMs: 700,
  /** How long other controllers wait for a restarted leader to replace its own epoch. */
  orphanMs: 4000,
  /** Silence from a peer that has never sent a heartbeat is counted from this long after startup. */
  startupGraceMs: 3000,
  /** Additional delay per candidate rank. */
  staggerMs: 400,
  /** Replaces `staggerMs` for a world's first epoch. */
  firstStartStaggerMs: 5000,
  /** How long a majority waits for the remaining nodes before the first epoch. */
  firstStartGatherMs: 20_000,
  /** How long each step of the first start waits for a slow home region. No client is waiting yet. */
  firstStartHomeMs: 60_000,
  /** A peer is reachable if it has sent a heartbeat within this time. */
  reachableMs: 500,
  /** Minimum time after a move before failing over again: for a silent region, and for other suspicions. */
  holdDownMs: 1000,
  softHoldDownMs: 5000,
  /** Backoff after a failed attempt, multiplied by the number of attempts (at most 5). */
  retryMs: 300,
  /** Retry delay for a promise that failed or had no position. */
  promiseRetryMs: 100,
  /** How long a failover waits for the requested target, or for a majority that excludes the old primary. */
  preferMs: 300,
  plannedPreferMs: 3000,
  /** How long to wait for a consistent majority before falling back to the last primary's data. */
  lastPrimaryMs: 2000,
  /** How long a starting Postgres may take to find the end of its WAL before the failover is reported as stuck. */
  recoveryMs: 30_000,
  /** commit: async: how long to wait for more promises after fencing, to minimize data loss. */
  asyncGatherMs: 300,
  /** commit: async: how long to wait for the position of an old primary, which may have unreplicated writes. */
  positionMs: 2000,
  /** Time for in-flight writes to complete before the old primary is stopped. */
  settleMs: 150,
  /** By commit mode. The claim ends the renewal of permits, and an abort must come before the last one expires. */
  prepareMs: { quorum: 2000, async: 500 },
  drainMs: 2000,
  /** A switchover is aborted if the drain and the catch-up take longer. Gates delay a write for at most 2 s. */
  abortAfterMs: 1200,
  /** After a drain that took longer, the target is probed again. */
  targetProbeValidMs: 200,
  /** How long an aborted switchover tries to restore the epoch record before it leaves the repair to a failover. */
  abortingMs: 3000,
  /** Timeout of a promotion. The longer one applies while the node is alive, since it may be waiting for a rewind. */
  promotingMs: 3000,
  promotingLongMs: 120_000,
  followRetryMs: 300,
  followPaceMs: 1000,
  writeRegionRepeatMs: 3000,
  leaderMovePaceMs: 5000,
  /**
   * A recovered region must stay reachable for this long, so that its etcd member catches up, before it may lead etcd.
   */
  leaderSettleMs: 10_000,
  readPaceMs: 100,
  /** Maximum age of the last read of the epoch record when a permit is renewed. */
  recordFreshMs: 3000,
  /** TTL of the etcd lease, counted from when the last renewal was sent. */
  leaseTtlMs: 5000,
  permitRenewMs,
  permitValidMs,
  /** Maximum relative drift between the monotonic clocks of two machines. */
  clockDrift: 0.001,
  /** Maximum replication lag at which a switchover may start. */
  switchoverLagBytes: 1_048_576,
  switchoverLagMs: 500,
  /** Room for the WAL of a promotion and of the seconds after it. */
  switchoverFreeBytes: 8 * 2 ** 20,
  drainHoldMs: 5000,
  /**
   * Two-node cluster: the primary commits alone after the standby has lagged for `behindMs`, until it has kept up for
   * `keptUpMs`. `behindMs` exceeds the 0.6 s that the primary's agent needs to detect that its own Postgres hangs.
   */
  behindMs: 800,
  keptUpMs: 300,
  /** Backoff of a controller that cannot reach the node that committed alone. */
  standBackMs: 15_000,
  confirmRetryMs: 300,
  provisionPaceMs: 500,
  restorePaceMs: 200,
  /** Retry delay after the restore has failed in every region. */
  restoreRetryMs: 5000,
  /** A restore moves on to the next region if the node stays unreachable for this long after it was started. */
  restoreSilentMs: 15_000,
  /** The leader gives up on an app that is not alive this long after its region has started, or after it failed. */
  appStartMs: 25_000,
  appDownMs: 5000,
  /** Until an app works, one more region is started at this interval. */
  nextCandidateMs: 8000,
  appStableMs: 2000,
  /** An app that starts twice within this time must then stay alive for as long, instead of `appStableMs`. */
  crashLoopMs: 20_000,
  /** Time for the target of a handover to receive the last WAL of the stopped primary. */
  handoverSettleMs: 600,
})

export const callTimeouts = Object.freeze({
  etcdMs: 1000,
  /** Short, because it delays the promotion. After a timeout, the controller simply claims a new epoch. */
  swapMs: 1500,
  /** Longer for epoch 1, when etcd may still be starting. */
  firstSwapMs: 10_000,
  promiseMs: 3000,
  originalMs: 1000,
  promoteMs: 10_000,
  followMs: 3000,
  /** Writes may block on the standby for this long. */
  confirmMs: 1000,
  /** Added to the node's own timeout. */
  reachGraceMs: 500,
  undrainMs: 1000,
  /** Longer than the gate's own limits, so that its reason arrives. */
  checkMs: 2500,
  /** At least the permit's lifetime, so that on a slow link the response still delivers the next permit request. */
  permitMs: permitValidMs,
  fenceMs: 1500,
  provisionMs: 1500,
  restoreMs: 3000,
  writeRegionMs: 1000,
})

/** Intervals of a controller's periodic tasks. */
export const taskIntervals = Object.freeze({
  /**
   * The interval between ticks while `nextTickMs` asks for them. Otherwise the core ticks with each heartbeat interval.
   */
  tickMs: 25,
  heartbeatMs: heartbeatIntervalMs,
  probeMs: 500,
  leaseMs: 700,
  readMs: 1000,
  /** Replaces `readMs` while etcd is unreachable, because recovery waits for a successful read. */
  readAgainMs: 200,
  leaderMs: 1000,
})

/** Longer steady-state intervals for tasks that failure detection does not depend on (pacing.ts). */
export const steadyIntervals = Object.freeze({
  heartbeatMs: standbyHeartbeatIntervalMs,
  probeMs: 1000,
  leaseMs: 2000,
  readMs: 4000,
  leaderMs: 4000,
})

/**
 * How long after a claim an older permit can be valid: the old leader may issue one until its last read becomes stale.
 */
export const lastLowerPermitMs = timings.recordFreshMs + timings.permitValidMs

export interface Settings {
  /** The regions that hold the data set, in the order in which they are candidates after home. */
  readonly regions: readonly Region[]
  /** All sites with a controller, including any witness. A majority must agree on a suspicion. */
  readonly electorate: readonly Region[]
  readonly region: Region
  readonly incarnation: string
  readonly dataSet: string
  /**
   * Regions to avoid for the etcd leader, because other data sets have their home there. Null for all but the first data
   * set, which alone places the etcd leader.
   */
  readonly leaderAvoids: readonly Region[] | null
  readonly pattern: PatternName
  readonly home: Region
  readonly commit: CommitMode
  readonly maxLossMs: number
  readonly acceptDataLoss: boolean
}

/** The settings that follow from a data set. @param all the data sets of its world */
export function dataSetSettings(
  { name, home, place }: DataSet,
  all: readonly DataSet[],
): Pick<Settings, 'dataSet' | 'home' | 'leaderAvoids'> {
  const leaderAvoids = place === 0 ? all.slice(1).map((other) => other.home) : null
  return { dataSet: name, home, leaderAvoids }
}

export function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1
}

/** The time limit of a compare-and-swap on the epoch record; revision `0` means that there is no record yet. */
export function swapLimitMs(expectRevision: string): number {
  return expectRevision === '0' ? callTimeouts.firstSwapMs : callTimeouts.swapMs
}
