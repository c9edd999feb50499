// Maps each effect to a call, and the call's result to an input. Shared by the controller and the simulator.
import type {
  ConfirmRequest,
  FollowRequest,
  FollowReply,
  PromiseReply,
  RestoreRequest,
  RestoreReply,
} from '#services/shared/reference/agent.ts'
import type { EpochRecord, History } from '#services/shared/reference/epoch.ts'
import type { Permit, PermitRequest } from '#services/shared/reference/permit.ts'
import type { Region } from '#schema/topology/sites.ts'
import { createCommandCaller, type Procedure } from '#services/shared/procedure.ts'
import { timings } from './settings.ts'
import type { Check, Effect } from './effects.ts'
import type { Failure, Input, ProvisionOutcome, SwapOutcome } from './inputs.ts'

/** Failures that the core must handle are returned as values. Other calls throw and are retried periodically. */
export interface ControllerCommands {
  /** Writes the record and this process's leader key in one transaction. */
  claim(record: EpochRecord, expectRevision: string): SwapOutcome
  activate(record: EpochRecord, expectRevision: string): SwapOutcome
  /** Attaches the leader key to the current lease, if the record still has `revision`. */
  attachLeaderKey(epoch: number, revision: string): void
  releaseLeaderKey(epoch: number): void
  /** Reads the epoch record and passes it to the core. */
  readRecord(): void
  /** Queries the current etcd leader and passes it to the core. */
  readEtcdLeader(): void
  moveLeader(from: Region, to: Region): void
  promise(region: Region, epoch: number): PromiseReply | Failure
  original(region: Region, disk: string): void
  promote(region: Region, epoch: number, disk: string): { readonly history: History } | Failure
  follow(region: Region, command: FollowRequest): FollowReply | Failure
  /** True once the command has taken effect. */
  confirm(region: Region, command: ConfirmRequest): boolean
  /** True as soon as the node's position covers `lsn`. */
  reach(region: Region, lsn: string, withinMs: number): boolean
  /** Why the gate of `region` is not ready for a switchover to `to`; null if it is. */
  checkGate(region: Region, to: Region): string | null
  freeBytes(region: Region): number
  drain(region: Region, epoch: number, forwardTo: Region): { readonly lsn: string } | { readonly reason: string }
  undrain(region: Region, epoch: number): void
  /** This and `givePermit` both return the gate's request for its next permit. */
  requestPermit(region: Region): PermitRequest
  givePermit(permit: Omit<Permit, 'dataSet'>): PermitRequest
  fence(region: Region, epoch: number): { readonly fenced: boolean; readonly reason: string }
  unfence(region: Region, epoch: number): void
  restore(region: Region, command: RestoreRequest): RestoreReply | Failure
  provision(region: Region, epoch: number): ProvisionOutcome
}

/** Effects that have no response. */
const notificationKinds = ['announce', 'heartbeat', 'answer', 'write-region'] as const
export type NotificationEffect = Extract<Effect, { readonly kind: (typeof notificationKinds)[number] }>
export type CallEffect = Exclude<Effect, NotificationEffect>

export function isNotification(effect: Effect): effect is NotificationEffect {
  return (notificationKinds as readonly string[]).includes(effect.kind)
}

const io = createCommandCaller<ControllerCommands>()

/** @returns the resulting input; null if there is none or the command has already passed it to the core */
export function* executeEffect(effect: CallEffect): Procedure<ControllerCommands, Input | null> {
  switch (effect.kind) {
    case 'claim': {
      const outcome = yield* io('claim', effect.record, effect.expectRevision)
      return { kind: 'claim-reply', epoch: effect.record.epoch, outcome }
    }
    case 'activate': {
      const outcome = yield* io('activate', effect.record, effect.expectRevision)
      return { kind: 'activate-reply', epoch: effect.record.epoch, outcome }
    }
    case 'record-alone': {
      const { record, expectRevision } = effect
      const outcome = yield* io('activate', record, expectRevision)
      return { kind: 'alone-reply', epoch: record.epoch, alone: record.alone, outcome }
    }
    case 'confirm': {
      const { promotion, turn, alone } = effect
      const { epoch } = promotion.fence.claim
      const isDone = yield* io('confirm', promotion.region, { epoch, turn, alone: alone !== null })
      return { kind: 'confirm-reply', epoch, turn, way: !isDone ? null : alone === null ? 'together' : 'alone' }
    }
    case 'check':
      return { ...effect, kind: 'check-reply', problem: yield* runCheck(effect.check) }
    case 'abandon':
      yield* io('activate', effect.record, effect.claim.revision)
      yield* io('readRecord')
      return null
    case 'attach-holder':
      yield* io('attachLeaderKey', effect.promotion.fence.claim.epoch, effect.revision)
      yield* io('readRecord')
      return null
    case 'release-holder':
      yield* io('releaseLeaderKey', effect.epoch)
      return null
    case 'read-record':
      yield* io('readRecord')
      return null
    case 'move-leader':
      yield* io('moveLeader', effect.from, effect.to)
      yield* io('readEtcdLeader')
      return null
    case 'original':
      yield* io('original', effect.region, effect.disk)
      return null
    case 'unfence':
      yield* io('unfence', effect.region, effect.claim.epoch)
      return null
    case 'undrain':
      yield* io('undrain', effect.region, effect.claim.epoch)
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

/** @returns the problem, or null if the check passed */
function* runCheck(check: Check): Procedure<ControllerCommands, string | null> {
  const { region } = check
  const { switchoverLagMs, switchoverFreeBytes } = timings
  if (check.of === 'replay')
    return (yield* io('reach', region, check.lsn, switchoverLagMs))
      ? null
      : `${region} did not replay the primary's WAL up to ${check.lsn} within ${switchoverLagMs} ms`
  try {
    if (check.of !== 'disk') return yield* io('checkGate', region, check.of === 'source' ? check.to : region)
    const free = yield* io('freeBytes', region)
    return free < switchoverFreeBytes
      ? `the disk of ${region} has ${free} bytes free, but needs ${switchoverFreeBytes}`
      : null
  } catch (error) {
    return `the ${check.of === 'disk' ? 'agent' : 'gate'} of ${region} is not responding (${(error as Error).message})`
  }
}

function* permit(
  effect: Extract<Effect, { readonly kind: 'ask-for-request' | 'permit' }>,
): Procedure<ControllerCommands, Input> {
  const { fence, region } = effect.promotion
  const { epoch } = fence.claim
  try {
    if (effect.kind === 'ask-for-request')
      return { kind: 'permit-request', epoch, request: yield* io('requestPermit', region) }
    const { request, validForMs } = effect
    const next = yield* io('givePermit', { epoch, region, request, validForMs })
    return { kind: 'permit-request', epoch, request: next }
  } catch {
    return { kind: 'permit-request', epoch, request: null }
  }
}

type MoveEffect = Extract<
  CallEffect,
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

/** Executes the calls of a failover or switchover. */
function* move(effect: MoveEffect): Procedure<ControllerCommands, Input> {
  const { epoch } = 'claim' in effect ? effect.claim : effect.fence.claim
  const { region } = effect
  switch (effect.kind) {
    case 'prepare': {
      const { disk, primary, history } = effect
      const outcome = yield* io('follow', region, { epoch, disk, primary, history: [...history], ahead: true })
      return { kind: 'prepare-reply', epoch, region, outcome }
    }
    case 'follow': {
      const { disk, primary, history, abandoned } = effect
      const outcome = yield* io('follow', region, { epoch, disk, primary, history: [...history], abandoned })
      return { kind: 'follow-reply', epoch, region, outcome }
    }
    case 'drain':
      return { kind: 'drain-reply', epoch, outcome: yield* io('drain', region, epoch, effect.forwardTo) }
    case 'await-position':
      return { kind: 'positioned', epoch, region, reached: yield* io('reach', region, effect.lsn, timings.drainMs) }
    case 'promise':
      return { kind: 'promise-reply', epoch, region, outcome: yield* io('promise', region, epoch) }
    case 'fence':
      return { kind: 'fence-reply', epoch, ...(yield* io('fence', region, epoch)) }
    case 'provision':
      return { kind: 'provision-reply', epoch, region, outcome: yield* io('provision', region, epoch) }
    case 'restore':
      return {
        kind: 'restore-reply',
        epoch,
        region,
        outcome: yield* io('restore', region, { epoch, disk: effect.disk, isRequested: effect.isRequested }),
      }
    case 'promote':
      break
  }
  return { kind: 'promote-reply', epoch, region, outcome: yield* io('promote', region, epoch, effect.disk) }
}
