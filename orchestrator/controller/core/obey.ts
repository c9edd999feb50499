// What becomes of an effect: which call it is, and with which input its outcome comes back. The controller's process makes the calls, and
// so does the simulator.
import type { Confirm, Follow, FollowReply, PromiseReply } from '#protocol/agent.ts'
import type { RestoreOrder, RestoreReply } from '#protocol/backups.ts'
import type { EpochRecord, History } from '#protocol/epoch.ts'
import type { Permit, PermitRequest } from '#protocol/permit.ts'
import type { Region } from '#protocol/sites.ts'
import { asks, type Procedure } from '#runtime/procedure.ts'
import type { Effect } from './effects.ts'
import type { Failure, Input, ProvisionOutcome, SwapOutcome } from './inputs.ts'

/** A call that fails is a value where the core decides by it; any other one ends what is done, and its rounds repeat it. */
export interface ControllerCommands {
  /** Takes the record and puts this process's holder key, in one transaction. */
  claim(record: EpochRecord, expectRevision: string): SwapOutcome
  activate(record: EpochRecord, expectRevision: string): SwapOutcome
  /** Hangs the holder key on the present lease, if the record still has `revision`. */
  attachHolder(epoch: number, revision: string): void
  releaseHolder(epoch: number): void
  /** Reads the record, and takes it in. */
  readRecord(): void
  /** Asks who leads etcd, and takes it in. */
  askLeader(): void
  moveLeader(from: Region, to: Region): void
  promise(region: Region, epoch: number): PromiseReply | Failure
  original(region: Region, disk: string): void
  promote(region: Region, epoch: number, disk: string): { readonly history: History } | Failure
  follow(region: Region, order: Follow): FollowReply | Failure
  /** True once the order is carried out. */
  confirm(region: Region, order: Confirm): boolean
  /** True as soon as the node's position covers `lsn`. */
  reach(region: Region, lsn: string): boolean
  drain(region: Region, epoch: number, forwardTo: Region): { readonly lsn: string } | { readonly reason: string }
  undrain(region: Region): void
  /** Of the region's app: what it asks for, and after a permit what it asks for next. */
  requestPermit(region: Region): PermitRequest
  givePermit(permit: Omit<Permit, 'dataSet'>): PermitRequest
  fence(region: Region, epoch: number): { readonly fenced: boolean; readonly reason: string }
  unfence(region: Region, epoch: number): void
  restore(region: Region, order: RestoreOrder): RestoreReply | Failure
  provision(region: Region, epoch: number): ProvisionOutcome
}

/** Effects that are told to many, or to nobody outside: nothing comes back. */
const toldKinds = ['announce', 'heartbeat', 'answer', 'write-region'] as const
export type Told = Extract<Effect, { readonly kind: (typeof toldKinds)[number] }>
export type Called = Exclude<Effect, Told>

export function isTold(effect: Effect): effect is Told {
  return (toldKinds as readonly string[]).includes(effect.kind)
}

const ask = asks<ControllerCommands>()

/** @returns the input that the effect leads to; null: none, or it was taken in already */
export function* obey(effect: Called): Procedure<ControllerCommands, Input | null> {
  switch (effect.kind) {
    case 'claim': {
      const outcome = yield* ask('claim', effect.record, effect.expectRevision)
      return { kind: 'claim-reply', epoch: effect.record.epoch, outcome }
    }
    case 'activate': {
      const outcome = yield* ask('activate', effect.record, effect.expectRevision)
      return { kind: 'activate-reply', epoch: effect.record.epoch, outcome }
    }
    case 'record-alone': {
      const { record, expectRevision } = effect
      const outcome = yield* ask('activate', record, expectRevision)
      return { kind: 'alone-reply', epoch: record.epoch, alone: record.alone, outcome }
    }
    case 'confirm': {
      const { promotion, turn, alone } = effect
      const { epoch } = promotion.fence.claim
      const isDone = yield* ask('confirm', promotion.region, { epoch, turn, alone: alone !== null })
      return { kind: 'confirm-reply', epoch, turn, way: !isDone ? null : alone === null ? 'together' : 'alone' }
    }
    case 'attach-holder':
      yield* ask('attachHolder', effect.promotion.fence.claim.epoch, effect.revision)
      yield* ask('readRecord')
      return null
    case 'release-holder':
      yield* ask('releaseHolder', effect.epoch)
      return null
    case 'read-record':
      yield* ask('readRecord')
      return null
    case 'move-leader':
      yield* ask('moveLeader', effect.from, effect.to)
      yield* ask('askLeader')
      return null
    case 'original':
      yield* ask('original', effect.region, effect.disk)
      return null
    case 'unfence':
      yield* ask('unfence', effect.region, effect.claim.epoch)
      return null
    case 'undrain':
      yield* ask('undrain', effect.region)
      return null
    case 'ask-for-request':
    case 'permit':
      return yield* permit(effect)
    case 'prepare':
    case 'drain':
    case 'await-position':
    case 'promise':
    case 'fence':
    case 'promote':
    case 'follow':
    case 'provision':
    case 'restore':
      break
  }
  return yield* move(effect)
}

function* permit(
  effect: Extract<Effect, { readonly kind: 'ask-for-request' | 'permit' }>,
): Procedure<ControllerCommands, Input> {
  const { fence, region } = effect.promotion
  const { epoch } = fence.claim
  try {
    if (effect.kind === 'ask-for-request')
      return { kind: 'permit-request', epoch, request: yield* ask('requestPermit', region) }
    const { request, validForMs } = effect
    const next = yield* ask('givePermit', { epoch, region, request, validForMs })
    return { kind: 'permit-request', epoch, request: next }
  } catch {
    return { kind: 'permit-request', epoch, request: null }
  }
}

type MoveEffect = Extract<
  Called,
  {
    readonly kind:
      | 'prepare'
      | 'drain'
      | 'await-position'
      | 'promise'
      | 'fence'
      | 'promote'
      | 'follow'
      | 'provision'
      | 'restore'
  }
>

/** The steps of a move: calls whose answers the core waits for. */
function* move(effect: MoveEffect): Procedure<ControllerCommands, Input> {
  const { epoch } = 'claim' in effect ? effect.claim : effect.fence.claim
  const { region } = effect
  switch (effect.kind) {
    case 'prepare': {
      const { disk, primary, history } = effect
      const outcome = yield* ask('follow', region, { epoch, disk, primary, history: [...history], ahead: true })
      return { kind: 'prepare-reply', epoch, region, outcome }
    }
    case 'follow': {
      const { disk, primary, history } = effect
      const outcome = yield* ask('follow', region, { epoch, disk, primary, history: [...history] })
      return { kind: 'follow-reply', epoch, region, outcome }
    }
    case 'drain':
      return { kind: 'drain-reply', epoch, outcome: yield* ask('drain', region, epoch, effect.forwardTo) }
    case 'await-position':
      return { kind: 'positioned', epoch, region, reached: yield* ask('reach', region, effect.lsn) }
    case 'promise':
      return { kind: 'promise-reply', epoch, region, outcome: yield* ask('promise', region, epoch) }
    case 'fence':
      return { kind: 'fence-reply', epoch, ...(yield* ask('fence', region, epoch)) }
    case 'provision':
      return { kind: 'provision-reply', epoch, region, outcome: yield* ask('provision', region, epoch) }
    case 'restore':
      return {
        kind: 'restore-reply',
        epoch,
        region,
        outcome: yield* ask('restore', region, { epoch, disk: effect.disk }),
      }
    case 'promote':
      break
  }
  return { kind: 'promote-reply', epoch, region, outcome: yield* ask('promote', region, epoch, effect.disk) }
}
