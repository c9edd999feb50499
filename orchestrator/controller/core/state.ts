// Everything a controller remembers between two inputs. Plain values, replaced and never changed in place.
import type { AgentStatus } from '#protocol/agent.ts'
import type { ControllerHeartbeat } from '#protocol/heartbeat.ts'
import type { EpochRecord, History, Position } from '#protocol/epoch.ts'
import type { PermitRequest } from '#protocol/permit.ts'
import { tableOf } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { ofStores, storeNames } from '#protocol/stores.ts'
import type { Effect } from './effects.ts'
import type { Alone, Attachment, Begun, Claim, Fence, Promotion, Replaced, WeightedPromise } from './evidence.ts'
import type { ReceivedController } from './inputs.ts'
import type { Settings } from './settings.ts'

export interface AgentView {
  readonly status: AgentStatus
  readonly receivedMs: number
  /** When its present disk was first seen. */
  readonly diskSinceMs: number
  readonly unresponsiveSinceMs: number | null
  /** Since when the node says that it is no primary. */
  readonly notPrimarySinceMs: number | null
  /** When the node last said that it is one, at the earliest; null: never. */
  readonly primaryAtMs: number | null
}

export interface ReceivedWal extends Position {
  readonly region: Region
  /** When it was read, and since when it may have waited for that. */
  readonly receivedMs: number
  readonly earliestMs: number
}

export interface ControllerView {
  readonly heartbeat: ReceivedController
  readonly receivedMs: number
  readonly appDownSinceMs: number | null
  readonly appSeenAlive: boolean
  /** Since when it says that it suspects this region. */
  readonly suspectsUsSinceMs: number | null
  /** Arrival time minus `sentMs` for a heartbeat that is not delayed: the link's latency plus the offset between the clocks. */
  readonly transitMs: number
  /** Its current suspicion counts as a vote from this time on. */
  readonly votesFromMs: number
}

export interface RecordView {
  /** Null: etcd says that there is none. */
  readonly record: EpochRecord | null
  readonly revision: string
  /** When the read that gave it was sent; what was received before that is covered by it. */
  readonly askedMs: number
  readonly holders: readonly { readonly epoch: number; readonly leaseId: string }[]
}

export type Goal =
  | { readonly kind: 'first-start' }
  | {
      readonly kind: 'failover'
      readonly old: Region | null
      readonly to: Region | null
      readonly why: string
      readonly suspectedMs: number
      readonly acceptDataLoss: boolean
      readonly request: string | null
    }
  | {
      readonly kind: 'switchover'
      readonly from: Region
      readonly to: Region
      readonly why: string
      readonly request: string | null
    }

/** When to ask a node next; null while an answer is awaited or none is needed any more. */
export type Asks = Readonly<Record<Region, number | null>>

export type Move =
  | {
      readonly phase: 'claiming'
      readonly goal: Goal
      readonly epoch: number
      readonly sinceMs: number
      readonly record: EpochRecord
      readonly replaced: Replaced
    }
  | {
      readonly phase: 'preparing'
      readonly goal: Extract<Goal, { kind: 'switchover' }>
      readonly claim: Claim
      readonly sinceMs: number
      readonly third: Region
      /** `asked`: to follow the target ahead; `accepted`: it does, and is watched for; `promising`: it was asked to promise instead. */
      readonly way: 'asked' | 'accepted' | 'promising'
    }
  | {
      readonly phase: 'draining'
      readonly goal: Extract<Goal, { kind: 'switchover' }>
      readonly claim: Claim
      readonly sinceMs: number
      readonly attached: readonly Attachment[]
      /** What the third node promised ahead of the drain. */
      readonly promises: readonly WeightedPromise[]
      readonly lsn: string | null
    }
  | {
      readonly phase: 'fencing'
      readonly goal: Goal
      readonly claim: Claim
      readonly sinceMs: number
      readonly asks: Asks
      /** Nodes that promised, with weight or without. */
      readonly promised: readonly Region[]
      readonly begun: Begun
      readonly promises: readonly WeightedPromise[]
      /** Nodes whose disks are lost, and the promises of those whose new one is no incomplete copy. */
      readonly lost: readonly Region[]
      readonly empties: readonly WeightedPromise[]
      /** Consistent nodes with their own disks that don't know their position yet: they may hold more than all others. */
      readonly mute: readonly { readonly region: Region; readonly sinceMs: number }[]
      /** When unreachable regions last got their links back. */
      readonly unfenceMs: number
      readonly attached: readonly Attachment[]
      readonly device: 'none' | 'asked' | 'confirmed'
      readonly fencedMs: number | null
      /** The drain's LSN, which the target's position must cover. */
      readonly floor: string | null
      readonly refused: boolean
      /** Of two regions: whom the record was last asked to name, and what it says by now. */
      readonly alone: { readonly asked: Region | null; readonly is: Alone | null }
      readonly restoring: Restoring
    }
  | {
      readonly phase: 'promoting'
      readonly goal: Goal
      readonly fence: Fence
      readonly region: Region
      readonly history: History
      readonly alone: Alone | null
      readonly sinceMs: number
      readonly asks: Asks
      readonly accepted: readonly Region[]
      readonly device: 'none' | 'asked' | 'confirmed'
    }

/** Of two regions: who confirms the primary's commits (docs/decisions/008). */
export interface Pairing {
  /** The record names the primary; null: it names nobody, or it isn't known. */
  readonly alone: Alone | null
  /** The record surely names nobody. */
  readonly isTogether: boolean
  /** What the node does by its last answer; null: not known. */
  readonly way: 'alone' | 'together' | null
  /** Of the last order to the node. */
  readonly turn: number
  /** An answer of etcd or of the node is awaited. */
  readonly isBusy: boolean
  readonly nextMs: number
  /** Where the primary's WAL ended at `markMs`, which the other node has still to flush; and since when it has done so in time. */
  readonly markLsn: string | null
  readonly markMs: number
  readonly keptSinceMs: number | null
}

/** The epoch that this process took in this run and carries. */
export interface Hold {
  readonly promotion: Promotion
  readonly goal: Goal
  readonly revision: string
  readonly active: boolean
  readonly activating: boolean
  readonly sinceMs: number
  readonly steered: boolean
  /** When the last permit was given. */
  readonly permitMs: number
  readonly nextPermitMs: number
  /** What the next one answers, and when it came; null: the app must be asked. */
  readonly permitRequest: { readonly request: PermitRequest; readonly receivedMs: number } | null
  readonly writeRegionMs: number
  readonly leaderMoveMs: number
  /** Since when each region could lead a failover, without a break. */
  readonly ableSinceMs: Readonly<Partial<Record<Region, number>>>
  readonly reattachMs: number
  readonly followMs: Readonly<Record<Region, number>>
  readonly consistent: readonly Region[]
  /** When the links of cut regions were last given back. */
  readonly unfenceMs: number
  /** Of two regions: who confirms commits; null elsewhere. */
  readonly pairing: Pairing | null
  /** When the provisioner was last asked for the primary's region, and what it has said; null: nothing yet. */
  readonly provisioning: { readonly askedMs: number; readonly stage: ProvisionStage }
}

export type ProvisionStage = 'taken' | 'done' | 'refused' | null

/** Cold standby: the region that is started and restored, when it is asked next, and those that could not be restored. */
export interface Restoring {
  readonly region: Region | null
  readonly stage: ProvisionStage
  readonly nextMs: number
  readonly failed: readonly Region[]
}

export interface Suspicion {
  readonly region: Region
  readonly why: string
  readonly rule: 'region-silent' | 'postgres-down' | 'agent-silent' | 'controller-silent' | 'unwell' | 'orphan'
  /** Stated by the suspected side itself: needs no second witness. */
  readonly hard: boolean
}

export interface State {
  readonly settings: Settings
  readonly startedMs: number
  readonly tickedMs: number
  readonly lateMs: number
  /** The latest peak of each region's grace period (lifeguard.ts). */
  readonly grace: Readonly<Partial<Record<Region, { readonly peakMs: number; readonly atMs: number }>>>
  /** Undefined: never heard. Both have all regions from the beginning on, and so one shape, which is quick to copy. */
  readonly agents: Readonly<Record<Region, AgentView | undefined>>
  readonly controllers: Readonly<Record<Region, ControllerView | undefined>>
  readonly local: ControllerHeartbeat['local']
  readonly record: RecordView | null
  readonly etcdReachable: boolean
  readonly etcdLeader: Region | null
  /** This process's lease in etcd, and when its last renewal was sent. */
  readonly lease: { readonly id: string; readonly sentMs: number } | null
  readonly readAskedMs: number
  /** The highest epoch seen from anyone, and when it rose. */
  readonly seenEpoch: number
  readonly seenEpochMs: number
  /** When the record last became active, as seen here. */
  readonly activeSinceMs: number | null
  readonly suspicion: (Suspicion & { readonly sinceMs: number }) | null
  /** Before the first epoch: a majority of nodes waits as consistent standbys since then; `all`: every node does. */
  readonly standbysReady: { readonly all: boolean; readonly sinceMs: number } | null
  /** When each node was last told that its disk is its first one. */
  readonly originalMs: Readonly<Partial<Record<Region, number>>>
  readonly attempts: number
  readonly notBeforeMs: number
  readonly move: Move | null
  readonly hold: Hold | null
  /** The last epoch that this run took, or may have taken, and ended before it ordered a promotion; and what it had replaced. */
  readonly unused: { readonly epoch: number; readonly replaced: Replaced } | null
  readonly releases: readonly { readonly epoch: number; readonly atMs: number }[]
  /** commit: async: what the last primary itself last said of its WAL; and where the WAL of a primary was at which time. */
  readonly heardWal: ReceivedWal | null
  readonly primaryWal: readonly ReceivedWal[]
}

export function initialState(settings: Settings, now: number): State {
  return {
    settings,
    startedMs: now,
    tickedMs: now,
    lateMs: 0,
    grace: {},
    agents: tableOf(settings.regions, () => undefined),
    controllers: tableOf(settings.electorate, () => undefined),
    local: { app: false, ...ofStores(storeNames, () => false) },
    record: null,
    etcdReachable: false,
    etcdLeader: null,
    lease: null,
    readAskedMs: Number.NEGATIVE_INFINITY,
    seenEpoch: 0,
    seenEpochMs: Number.NEGATIVE_INFINITY,
    activeSinceMs: null,
    suspicion: null,
    standbysReady: null,
    originalMs: {},
    attempts: 0,
    notBeforeMs: Number.NEGATIVE_INFINITY,
    move: null,
    hold: null,
    unused: null,
    releases: [],
    heardWal: null,
    primaryWal: [],
  }
}

/** One step under way: the state so far, and the effects in the order in which they are to happen. */
export interface Turn {
  state: State
  readonly effects: Effect[]
  readonly now: number
}

export function announce(
  turn: Turn,
  kind: string,
  reason: string,
  epoch?: number,
  detail?: Readonly<Record<string, unknown>>,
): void {
  turn.effects.push({
    kind: 'announce',
    event: { kind, reason, ...(epoch === undefined ? {} : { epoch }), ...(detail === undefined ? {} : { detail }) },
  })
}

/** The epoch that this process holds now: claimed by its move, or carried. */
export function ownEpoch(state: State): number | null {
  if (state.move !== null && state.move.phase !== 'claiming') return claimOf(state.move).epoch
  return state.hold?.promotion.fence.claim.epoch ?? null
}

export function claimOf(move: Exclude<Move, { phase: 'claiming' }>): Claim {
  return move.phase === 'promoting' ? move.fence.claim : move.claim
}

/** The current epoch as known here. */
export function knownEpoch(state: State): number {
  return Math.max(state.record?.record?.epoch ?? 0, ownEpoch(state) ?? 0)
}
