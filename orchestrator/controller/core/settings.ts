// The numbers that the control plane decides by, in one frozen object, and what a controller knows of itself.
import type { DataSet } from '#protocol/data-set.ts'
import type { Successors } from '#protocol/failover-policy.ts'
import { heartbeatIntervalMs, standbyHeartbeatIntervalMs } from '#protocol/heartbeat.ts'
import type { PatternName } from '#protocol/patterns/patterns.ts'
import { permitRenewMs, permitValidMs } from '#protocol/permit.ts'
import type { Region } from '#protocol/sites.ts'
import { type CommitMode, isPair } from '#protocol/topology.ts'

export const timings = Object.freeze({
  /** Rule 1: neither controller nor agent of the primary's region has sent a heartbeat for so long. Told to the others. */
  witnessMs: 240,
  /** Acted upon by a candidate. Its witness's word takes a way over the WAN: told earlier, it is there by now. */
  silentMs: 300,
  /** Rule 3: the primary's agent alone is silent. */
  agentSilentMs: 600,
  /** Rule 4: the controller that owns the epoch is silent. */
  controllerSilentMs: 1500,
  /** Rule 5: Postgres does not answer, or the app is not alive. */
  unwellMs: 2000,
  /** The most that a region's CPU starvation adds to these limits, and the time in which the addition fades. */
  maxGraceMs: 400,
  graceFadeMs: 10_000,
  /** A suspicion that was delayed in transit counts only after as long again, up to this limit. */
  maxBacklogMs: 200,
  /** A primary that says it is a standby, after the record called it primary. */
  deposedMs: 700,
  /** The owner of the epoch runs, but does not hold it: how long others leave the repair to it. */
  orphanMs: 4000,
  /** A controller or agent that has sent no heartbeat in this run counts as received from so long after the start. */
  startupGraceMs: 3000,
  /** Each candidate after the first waits so much longer. */
  staggerMs: 400,
  /** The same at the very first start of a world. */
  firstStartStaggerMs: 5000,
  /** How long a majority waits at the very first start for the nodes that lack. */
  firstStartGatherMs: 20_000,
  /** How long each step of the first start waits for a slow home region. No client is waiting yet. */
  firstStartHomeMs: 60_000,
  /** Whoever has sent a heartbeat within this time is taken as reachable. */
  reachableMs: 500,
  /** After a completed move: no move for a lost region, and none for softer suspicions, for so long. */
  holdDownMs: 1000,
  softHoldDownMs: 5000,
  /** After a failed attempt, times the number of attempts, at most five of them. */
  retryMs: 300,
  /** A promise that failed or had no position yet is asked for again after this. */
  promiseRetryMs: 100,
  /** How long a failover waits for promises that would spare it the old primary, or an asked target. */
  preferMs: 300,
  plannedPreferMs: 3000,
  /** How long consistent nodes are waited for, before the last primary's copy is taken because all others are incomplete. */
  lastPrimaryMs: 2000,
  /** How long a Postgres that has just started may take to know the end of its WAL, where nobody is promoted without it. */
  recoveryMs: 30_000,
  /** commit: async: how long to wait for further promises once the fence stands, since the greatest position loses least. */
  asyncGatherMs: 300,
  /** commit: async: how long an old primary that has promised gets to tell the end of its WAL: it may hold what nobody else has. */
  positionMs: 2000,
  /** How long the old primary's writes in flight get to be answered before its Postgres is stopped. */
  settleMs: 150,
  prepareMs: 2000,
  drainMs: 2000,
  /** A promotion that nobody carries on is given up after this; one that waits for a rewind gets longer. */
  promotingMs: 3000,
  promotingLongMs: 120_000,
  followRetryMs: 300,
  followPaceMs: 1000,
  writeRegionRepeatMs: 3000,
  leaderMovePaceMs: 5000,
  /** A region that has just come back gets etcd's leader only after this: its member, too, must have caught up and stay. */
  leaderSettleMs: 10_000,
  readPaceMs: 100,
  /** The epoch record must have been read so recently for a permit to be renewed. */
  recordFreshMs: 3000,
  /** The holder's lease in etcd lives so long after its last renewal was sent. */
  leaseTtlMs: 5000,
  permitRenewMs,
  permitValidMs,
  /** By this share at most the monotonic clocks of two machines run apart. */
  clockDrift: 0.001,
  /** Greatest lag, bytes, at which a planned switchover starts. */
  switchoverLagBytes: 1_048_576,
  drainHoldMs: 5000,
  /**
   * Of two regions: the primary commits alone once the other node has been behind for so long. Longer than its agent needs to notice that its own
   * Postgres hangs (0.6 s). They commit together again once it has kept up for so long.
   */
  behindMs: 800,
  keptUpMs: 300,
  /** Who can't reach the node that committed alone leaves it to the others for so long. */
  standBackMs: 15_000,
  confirmRetryMs: 300,
  provisionPaceMs: 500,
  restorePaceMs: 200,
  /** After every region has failed to be restored. */
  restoreAgainMs: 5000,
})

/** How long each call may take, ms. */
export const callLimits = Object.freeze({
  etcdMs: 1000,
  /** Short: it is on the way to a promotion, and an unknown outcome leads to a fresh epoch. */
  swapMs: 1500,
  /** The claim of epoch 1 meets an etcd that is starting beside everything else. */
  firstSwapMs: 10_000,
  promiseMs: 3000,
  originalMs: 1000,
  promoteMs: 10_000,
  followMs: 3000,
  /** Writes wait for the other node as long. */
  confirmMs: 1000,
  /** Beyond the time that the node itself waits. */
  reachGraceMs: 500,
  undrainMs: 1000,
  /** No shorter than a permit is valid: over a slow link the answer still brings the request that the next one needs. */
  permitMs: permitValidMs,
  fenceMs: 1500,
  provisionMs: 1500,
  restoreMs: 3000,
  writeRegionMs: 1000,
})

/** How often a controller does what it does without being asked, ms. */
export const rounds = Object.freeze({
  /** Only while `nextTickMs` asks for it; otherwise the core ticks with each heartbeat interval. */
  tickMs: 25,
  heartbeatMs: heartbeatIntervalMs,
  probeMs: 500,
  leaseMs: 700,
  readMs: 1000,
  /** While etcd can't be read it is asked more often: its answer is what service waits for. */
  readAgainMs: 200,
  leaderMs: 1000,
})

/** The longer periods of a calm controller, for work on which no failure detection depends (pacing.ts), ms. */
export const calmRounds = Object.freeze({
  heartbeatMs: standbyHeartbeatIntervalMs,
  probeMs: 1000,
  leaseMs: 2000,
  readMs: 4000,
  leaderMs: 4000,
})

/** The holder of a lower epoch may have sent its last permit when its read of the record, from before this epoch was taken, was just still fresh. */
export const lastLowerPermitMs = timings.recordFreshMs + timings.permitValidMs

export interface Settings {
  /** The regions that hold the data set, in the order in which they are candidates after home. */
  readonly regions: readonly Region[]
  /** All that have a controller: the world's regions, and its witness if it has one. More than half of them have to suspect the same. */
  readonly electorate: readonly Region[]
  readonly region: Region
  readonly incarnation: string
  readonly dataSet: string
  /**
   * etcd has one leader: the first data set alone says where it lives, best not in these regions. Others are at home there, and to lose one
   * would cost them an election. Null: another data set says it.
   */
  readonly leaderAvoids: readonly Region[] | null
  /** Some data set of the world has two nodes only (`isPair`): etcd's leader then lives with the witness. */
  readonly hasPair: boolean
  readonly pattern: PatternName
  readonly successors: Successors
  readonly home: Region
  readonly commit: CommitMode
  readonly maxLossMs: number
  readonly acceptDataLoss: boolean
}

/** The settings that follow from a data set. @param all the data sets of its world */
export function dataSetSettings(
  { name, home, replicas, place }: DataSet,
  all: readonly DataSet[],
  commit: CommitMode,
): Pick<Settings, 'dataSet' | 'home' | 'regions' | 'commit' | 'leaderAvoids' | 'hasPair'> {
  const leaderAvoids = place === 0 ? all.slice(1).map((other) => other.home) : null
  const hasPair = all.some((each) => isPair(each.replicas, commit))
  return { dataSet: name, home, regions: replicas, commit, leaderAvoids, hasPair }
}

export function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1
}

/** The time limit of a compare-and-swap on the epoch record; revision `0` means that there is no record yet. */
export function swapLimitMs(expectRevision: string): number {
  return expectRevision === '0' ? callLimits.firstSwapMs : callLimits.swapMs
}
