// Side effects requested by the core. Each one carries the evidence that makes it safe (evidence.ts).
import type { EpochRecord, History } from '#services/shared/reference/epoch.ts'
import type { MoveReply } from '#services/shared/reference/controller.ts'
import type { PermitRequest } from '#services/shared/reference/permit.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { CommitAloneGrant, Claim, Fence, Promotion } from './evidence.ts'

/** A probe for a switchover: of either gate, of the target's free space, or that a standby replays up to `lsn`. */
export type Check =
  | { readonly of: 'target' | 'disk'; readonly region: Region }
  | { readonly of: 'source'; readonly region: Region; readonly to: Region }
  | { readonly of: 'replay'; readonly region: Region; readonly lsn: string }

export type Effect =
  /** Answered by `check-reply`. */
  | { readonly kind: 'check'; readonly request: string | null; readonly check: Check }
  /** Replace the claimed record with that of the previous epoch, then read it. */
  | { readonly kind: 'abandon'; readonly claim: Claim; readonly record: EpochRecord }
  /** Compare-and-swap on the epoch record; answered by `claim-reply`. */
  | { readonly kind: 'claim'; readonly record: EpochRecord; readonly expectRevision: string }
  | { readonly kind: 'read-record' }
  /** Switchover: attach the third node to the target in the new epoch, before the drain. */
  | {
      readonly kind: 'prepare'
      readonly claim: Claim
      readonly region: Region
      readonly disk: string
      readonly primary: Region
      readonly history: History
    }
  | { readonly kind: 'drain'; readonly claim: Claim; readonly region: Region; readonly forwardTo: Region }
  | { readonly kind: 'undrain'; readonly claim: Claim; readonly region: Region }
  /** Wait until the node's position covers `lsn`; answered by `positioned`. */
  | { readonly kind: 'await-position'; readonly claim: Claim; readonly region: Region; readonly lsn: string }
  | { readonly kind: 'promise'; readonly claim: Claim; readonly region: Region }
  | { readonly kind: 'fence'; readonly claim: Claim; readonly region: Region }
  /** Notify the node that its disk existed before the first epoch. */
  | { readonly kind: 'original'; readonly region: Region; readonly disk: string }
  /** Two-node cluster: update `alone` in the epoch record; answered by `alone-reply`. */
  | {
      readonly kind: 'record-alone'
      readonly claim: Claim
      readonly record: EpochRecord
      readonly expectRevision: string
    }
  /** `alone` is set only in a two-node cluster, whose primary starts each epoch committing alone. */
  | {
      readonly kind: 'promote'
      readonly fence: Fence
      readonly region: Region
      readonly disk: string
      readonly alone: CommitAloneGrant | null
    }
  /** Make the primary commit alone, or wait for its standby if `alone` is null; answered by `confirm-reply`. */
  | {
      readonly kind: 'confirm'
      readonly promotion: Promotion
      readonly turn: number
      readonly alone: CommitAloneGrant | null
    }
  | {
      readonly kind: 'follow'
      readonly abandoned?: number | undefined
      readonly fence: Fence
      readonly region: Region
      readonly disk: string
      readonly primary: Region
      readonly history: History
    }
  /** Fetch a permit request from the primary's gate. Like `permit`, answered by `permit-request`. */
  | { readonly kind: 'ask-for-request'; readonly promotion: Promotion }
  | {
      readonly kind: 'permit'
      readonly promotion: Promotion
      readonly request: PermitRequest
      /** Counted from the creation of the request, on the gate's clock. */
      readonly validForMs: number
    }
  /** Scale a region to full size; answered by `provision-reply`. */
  | { readonly kind: 'provision'; readonly claim: Claim; readonly region: Region }
  /** Restore an empty node from backups; answered by `restore-reply`. */
  | {
      readonly kind: 'restore'
      readonly claim: Claim
      readonly region: Region
      readonly disk: string
      readonly isRequested: boolean
    }
  | { readonly kind: 'write-region'; readonly promotion: Promotion }
  | {
      readonly kind: 'activate'
      readonly promotion: Promotion
      readonly record: EpochRecord
      readonly expectRevision: string
    }
  | { readonly kind: 'unfence'; readonly claim: Claim; readonly region: Region }
  /** Attach the leader key to this process's new lease, if the record still has `revision`. */
  | { readonly kind: 'attach-holder'; readonly promotion: Promotion; readonly revision: string }
  | { readonly kind: 'release-holder'; readonly epoch: number }
  | { readonly kind: 'move-leader'; readonly promotion: Promotion; readonly from: Region; readonly to: Region }
  /** Send a heartbeat immediately, because state that other controllers use has changed. */
  | { readonly kind: 'heartbeat' }
  | { readonly kind: 'announce'; readonly event: Announcement }
  | { readonly kind: 'answer'; readonly request: string; readonly reply: MoveReply }

/** One timeline event; the adapter adds time, source and site. */
export interface Announcement {
  readonly kind: string
  readonly epoch?: number
  readonly reason: string
  readonly detail?: Readonly<Record<string, unknown>>
}
