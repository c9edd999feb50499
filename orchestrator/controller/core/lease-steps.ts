// Procedures for a controller's etcd lease and the transactions that use it. See leader.ts for the effect on permits.
import type { EpochRecord } from '#services/shared/reference/epoch.ts'
import type { Region } from '#schema/topology/sites.ts'
import { createCommandCaller, type Procedure } from '#services/shared/procedure.ts'
import type { SwapOutcome } from './inputs.ts'

/** An atomic update that applies only if the epoch record still has revision `expect`. */
export interface RecordChange {
  readonly expect: string
  /** Null leaves the record unchanged. */
  readonly record: EpochRecord | null
  /** The epoch whose leader key is attached to the lease, or null to write no key. */
  readonly leaderEpoch: number | null
  readonly owner: Region
  readonly leaseId: string
}

/** `sentMs` is the monotonic time at which the grant or renewal request was sent. */
export interface LeaseGrant {
  readonly sentMs: number
  readonly leaseId: string
}

export interface LeaseCommands {
  /** Returns the lease ID. Fails if no etcd member responds. */
  grant(): string
  /** Returns false if the lease has expired. Fails if no etcd member responds. */
  keepAlive(leaseId: string): boolean
  swap(change: RecordChange): SwapOutcome
  until(condition: () => boolean): void
}

export interface LeasePorts {
  readonly nowMs: () => number
  /** Re-evaluates the conditions of pending `until` calls. */
  readonly wake: () => void
}

type Steps<Result> = Procedure<LeaseCommands, Result>
const io = createCommandCaller<LeaseCommands>()

export class LeaseSteps {
  readonly #ports: LeasePorts
  #lease: LeaseGrant | null = null
  #isGranting = false

  constructor(ports: LeasePorts) {
    this.#ports = ports
  }

  /** Grants or renews the lease. @returns null if it has expired; the next call requests a new one */
  *renew(): Steps<LeaseGrant | null> {
    if (this.#lease === null) return yield* this.#grant()
    const { leaseId } = this.#lease
    const sentMs = this.#ports.nowMs()
    if (yield* io('keepAlive', leaseId)) return { sentMs, leaseId }
    this.#lease = null
    return null
  }

  /** Writes the record and this process's leader key in one transaction. */
  *claim(record: EpochRecord, expect: string): Steps<SwapOutcome> {
    const lease = this.#lease ?? (yield* this.#grantIfPossible())
    if (lease === null) return { result: 'unknown', reason: 'etcd did not grant this controller a lease' }
    return yield* io('swap', {
      expect,
      record,
      leaderEpoch: record.epoch,
      owner: record.owner,
      leaseId: lease.leaseId,
    })
  }

  *activate(record: EpochRecord, expect: string): Steps<SwapOutcome> {
    return yield* io('swap', {
      expect,
      record,
      leaderEpoch: null,
      owner: record.owner,
      leaseId: this.#lease?.leaseId ?? '',
    })
  }

  /** Attaches the leader key to the current lease, if the record still has revision `expect`. */
  *attachLeaderKey(epoch: number, owner: Region, expect: string): Steps<SwapOutcome> {
    if (this.#lease === null) return { result: 'unknown', reason: 'this controller has no lease in etcd yet' }
    return yield* io('swap', { expect, record: null, leaderEpoch: epoch, owner, leaseId: this.#lease.leaseId })
  }

  *#grantIfPossible(): Steps<LeaseGrant | null> {
    try {
      return yield* this.#grant()
    } catch {
      return null
    }
  }

  /** Concurrent callers share one request. Just after startup, a claim can race with the first periodic renewal. */
  *#grant(): Steps<LeaseGrant | null> {
    if (this.#isGranting) {
      yield* io('until', () => !this.#isGranting)
      return this.#lease
    }
    this.#isGranting = true
    try {
      const sentMs = this.#ports.nowMs()
      this.#lease = { sentMs, leaseId: yield* io('grant') }
      return this.#lease
    } finally {
      this.#isGranting = false
      this.#ports.wake()
    }
  }
}
