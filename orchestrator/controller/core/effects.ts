// What the core asks its adapters to do. Each effect carries the evidence without which it must not happen.
import type { EpochRecord, History } from '#protocol/epoch.ts'
import type { MoveReply } from '#protocol/controller.ts'
import type { PermitRequest } from '#protocol/permit.ts'
import type { Region } from '#protocol/sites.ts'
import type { Alone, Claim, Fence, Promotion } from './evidence.ts'

export type Effect =
  /** Compare-and-swap on the epoch record; answered by `claim-reply`. */
  | { readonly kind: 'claim'; readonly record: EpochRecord; readonly expectRevision: string }
  | { readonly kind: 'read-record' }
  /** Planned: tell the third node to follow the target in the new epoch, ahead of the drain. */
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
  /** Tell the node that its disk was there before the first epoch. */
  | { readonly kind: 'original'; readonly region: Region; readonly disk: string }
  /** Of two regions: change whom the epoch's record names as `alone`; answered by `alone-reply`. */
  | {
      readonly kind: 'record-alone'
      readonly claim: Claim
      readonly record: EpochRecord
      readonly expectRevision: string
    }
  /** `alone`: of two regions, whose primary begins the epoch with commits that nobody else confirms; null elsewhere. */
  | {
      readonly kind: 'promote'
      readonly fence: Fence
      readonly region: Region
      readonly disk: string
      readonly alone: Alone | null
    }
  /** Tell the primary that its own disk confirms commits from now on; `alone: null`: that the other node does. Answered by `confirm-reply`. */
  | { readonly kind: 'confirm'; readonly promotion: Promotion; readonly turn: number; readonly alone: Alone | null }
  | {
      readonly kind: 'follow'
      readonly fence: Fence
      readonly region: Region
      readonly disk: string
      readonly primary: Region
      readonly history: History
    }
  /** Ask the primary's app for its request; answered by `permit-request`, as a permit is. */
  | { readonly kind: 'ask-for-request'; readonly promotion: Promotion }
  | {
      readonly kind: 'permit'
      readonly promotion: Promotion
      readonly request: PermitRequest
      /** From the request on, by the app's clock. */
      readonly validForMs: number
    }
  /** Have a region brought to full size; answered by `provision-reply`. */
  | { readonly kind: 'provision'; readonly claim: Claim; readonly region: Region }
  /** Have an empty node made from its region's backups; answered by `restore-reply`. */
  | { readonly kind: 'restore'; readonly claim: Claim; readonly region: Region; readonly disk: string }
  | { readonly kind: 'write-region'; readonly promotion: Promotion }
  | {
      readonly kind: 'activate'
      readonly promotion: Promotion
      readonly record: EpochRecord
      readonly expectRevision: string
    }
  | { readonly kind: 'unfence'; readonly claim: Claim; readonly region: Region }
  /** Hang the holder key on this process's new lease, if the record still has `revision`. */
  | { readonly kind: 'attach-holder'; readonly promotion: Promotion; readonly revision: string }
  | { readonly kind: 'release-holder'; readonly epoch: number }
  | { readonly kind: 'move-leader'; readonly promotion: Promotion; readonly from: Region; readonly to: Region }
  /** Send a heartbeat now: something that others decide by has changed. */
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
