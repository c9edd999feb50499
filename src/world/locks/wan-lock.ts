// Client side of a WAN lock: acquires a lease and renews it, also across WAN outages.
import { setTimeout as sleep } from 'node:timers/promises'
import { type Lease, leaseRenewalMs, type LockName, type LockOwner } from '#schema/world/locks.ts'
import { EnvironmentError } from '#util/errors.ts'
import { DockerGateway } from '../docker/docker-gateway.ts'
import { describeLockOwner } from './lock-owner.ts'
import { callLease, leaseStatus, type LocateWan } from './lock-state.ts'

const releaseWaitMs = 2000

export interface WanLockOptions {
  readonly world: string
  readonly name: LockName
  readonly holder: LockOwner
  readonly locate: LocateWan
}

/** `from` is the previous owner, if it died without releasing the lock. */
export type WanLockAttempt =
  | { readonly taken: true; readonly hold: WanLock; readonly from: LockOwner | null }
  | { readonly taken: false; readonly holder: LockOwner }

/** @throws Error if the WAN does not respond */
export async function acquireWanLock(options: WanLockOptions): Promise<WanLockAttempt> {
  const { world, name, holder, locate } = options
  const wan = await locate()
  if (wan === 'gone') throw new Error(`world ${world} has no WAN`)
  const gateway = new DockerGateway(wan.address)
  try {
    for (let replaces: Lease | null = null; ;) {
      const lease: Lease | null = (await callLease(gateway, name, 'acquire', { holder, replaces })).lease
      if (lease?.holder.id === holder.id) {
        const hold = new WanLock(options, wan.id, new DockerGateway(wan.address))
        await hold.update()
        hold.lost.throwIfAborted()
        return { taken: true, hold, from: replaces?.holder ?? null }
      }
      const status = leaseStatus(lease)
      if (status.state === 'held') return { taken: false, holder: status.holder }
      replaces = lease
    }
  } finally {
    gateway.close()
  }
}

export class WanLock implements AsyncDisposable {
  /** Container ID of the WAN that granted the lock. */
  readonly wanId: string
  readonly #options: WanLockOptions
  readonly #lost = new AbortController()
  /** Null after a failed call, because the WAN's port changes when it restarts. */
  #gateway: DockerGateway | null
  #nextCall: 'renew' | 'release' | null = 'renew'
  #expectsRemoval = false
  #timer: NodeJS.Timeout | undefined

  constructor(options: WanLockOptions, wanId: string, gateway: DockerGateway) {
    this.#options = options
    this.wanId = wanId
    this.#gateway = gateway
  }

  /** Aborted when the lock is taken over or revoked. A temporary WAN outage does not abort it. */
  get lost(): AbortSignal {
    return this.#lost.signal
  }

  /** If the WAN is unreachable, the release is retried in the background for as long as this process runs. */
  async release(): Promise<void> {
    if (this.#nextCall !== 'renew') return
    this.#nextCall = 'release'
    await Promise.race([this.update(), sleep(releaseWaitMs, null, { ref: false })])
  }

  /** The owner calls this before removing the WAN, so that the lock is not reported as lost. */
  expectRemoval(): void {
    this.#expectsRemoval = true
  }

  /** Stops renewing the lease, without releasing it. */
  close(): void {
    this.#nextCall = null
    this.#gateway?.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release()
  }

  /** Sends the pending renewal or release and schedules the next call. Never rejects. */
  async update(): Promise<void> {
    await this.#call().catch(() => {
      this.#gateway?.close()
      this.#gateway = null
    })
    clearTimeout(this.#timer)
    if (this.#nextCall !== null) this.#timer = setTimeout(() => void this.update(), leaseRenewalMs).unref()
  }

  async #call(): Promise<void> {
    const { world, name, holder, locate } = this.#options
    const action = this.#nextCall
    if (action === null) return
    if (this.#gateway === null) {
      const wan = await locate()
      if (wan === 'gone' || wan.id !== this.wanId)
        return this.#end(`world ${world} was ${wan === 'gone' ? 'removed' : 'recreated'} by another command`)
      this.#gateway = new DockerGateway(wan.address)
    }
    const { lease, revoked } = await callLease(this.#gateway, name, action, { id: holder.id })
    if (lease?.holder.id === holder.id) return
    const successor = lease === null ? 'another command' : describeLockOwner(lease.holder)
    this.#end(revoked ?? `world ${world} was taken over by ${successor}`)
  }

  #end(reason: string): void {
    const isUnexpected = this.#nextCall === 'renew' && !this.#expectsRemoval
    this.close()
    if (isUnexpected) this.#lost.abort(new EnvironmentError(reason))
  }
}
