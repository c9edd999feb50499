// The epoch record, the holder keys and this process's lease in etcd: where authority comes from.
import { epochRecord, type EpochRecord } from '#protocol/epoch.ts'
import type { Region } from '#protocol/sites.ts'
import { monotonicMs } from '#runtime/clock.ts'
import type { Etcd } from '#runtime/etcd.ts'
import { messageOf } from '#runtime/message-of.ts'
import { carryOut, type Performer } from '#runtime/procedure.ts'
import { Waiting } from '#runtime/waiting.ts'
import type { SwapOutcome } from './core/inputs.ts'
import { type Change, type Granted, type LeaseCommands, LeaseSteps } from './core/lease-steps.ts'
import { callLimits, swapLimitMs, timings } from './core/settings.ts'

const { etcdMs: timeoutMs } = callLimits

export interface RecordReading {
  readonly askedMs: number
  readonly record: EpochRecord | null
  readonly revision: string
  readonly holders: readonly { readonly epoch: number; readonly leaseId: string }[]
}

export class EpochStore {
  readonly #etcd: Etcd
  readonly #prefix: string
  readonly #endpoints: ReadonlyMap<Region, string>
  readonly #waiting = new Waiting()
  readonly #lease = new LeaseSteps({ nowMs: monotonicMs, wake: () => this.#waiting.wake() })
  readonly #performer: Performer<LeaseCommands> = {
    grant: () => this.#etcd.grantLease(timings.leaseTtlMs / 1000, timeoutMs),
    keepAlive: (leaseId) => this.#etcd.keepLeaseAlive(leaseId, timeoutMs),
    swap: (change) => this.#swap(change),
    until: (condition) => this.#waiting.until(condition, Number.POSITIVE_INFINITY),
  }
  #members: ReadonlyMap<string, string> = new Map()

  /** @param endpoints authority of each region's member: leadership is moved by a call to the leader itself */
  constructor(etcd: Etcd, dataSet: string, endpoints: ReadonlyMap<Region, string>) {
    this.#etcd = etcd
    this.#endpoints = endpoints
    this.#prefix = `/firedrill/${dataSet}/`
  }

  /** @throws Error if no member answers, or if the record is malformed */
  async read(): Promise<RecordReading> {
    const askedMs = monotonicMs()
    const keys = await this.#etcd.readPrefix(this.#prefix, timeoutMs)
    const found = keys.find((each) => each.key === this.#epochKey)
    const holders = keys
      .filter((each) => each.key.startsWith(this.#holderKey('')))
      .map((each) => ({ epoch: Number(each.key.slice(this.#holderKey('').length)), leaseId: each.leaseId }))
    return {
      askedMs,
      record: found === undefined ? null : epochRecord.parse(JSON.parse(found.value)),
      revision: found?.modRevision ?? '0',
      holders,
    }
  }

  /** A claim takes the record and puts this process's holder key, in one transaction. */
  async claim(record: EpochRecord, expectRevision: string): Promise<SwapOutcome> {
    return carryOut(this.#lease.claim(record, expectRevision), this.#performer)
  }

  async activate(record: EpochRecord, expectRevision: string): Promise<SwapOutcome> {
    return carryOut(this.#lease.activate(record, expectRevision), this.#performer)
  }

  /** Hangs the holder key on the present lease, if the record still has `revision`. */
  async attachHolder(epoch: number, owner: Region, revision: string): Promise<SwapOutcome> {
    return carryOut(this.#lease.attachHolder(epoch, owner, revision), this.#performer)
  }

  async releaseHolder(epoch: number): Promise<void> {
    await this.#etcd.remove(this.#holderKey(epoch), timeoutMs)
  }

  /** Grants or renews the lease. @returns when the request was sent; null if the lease has run out (the next call grants one) */
  async renewLease(): Promise<Granted | null> {
    return carryOut(this.#lease.renew(), this.#performer)
  }

  async leader(): Promise<Region | null> {
    const id = await this.#etcd.leader(timeoutMs)
    if (id === null) return null
    if (this.#nameOf(id) === undefined) this.#members = await this.#etcd.members(timeoutMs)
    const name = this.#nameOf(id)
    return [...this.#endpoints.keys()].find((region) => region === name) ?? null
  }

  /** @throws Error if it did not come to it: a member that is not in touch with the others would only cost writes */
  async moveLeader(from: Region, to: Region): Promise<void> {
    // One that was added again, since it had lost its disk, has another id.
    this.#members = await this.#etcd.members(timeoutMs)
    const member = this.#members.get(to)
    if (member === undefined)
      throw new Error(`expected etcd to know a member named ${to}, saw ${[...this.#members.keys()].join(', ')}`)
    // Four round trips: to connect, to ask, from that member to the leader, and to the leader's quorum. Each may take 300 ms.
    await this.#etcd.checkMember(this.#endpointOf(to), timeoutMs * 2)
    await this.#etcd.transferLeadership(this.#endpointOf(from), member, timeoutMs * 2)
  }

  #endpointOf(region: Region): string {
    const endpoint = this.#endpoints.get(region)
    if (endpoint === undefined) throw new Error(`expected a region with a member of etcd, saw ${region}`)
    return endpoint
  }

  #nameOf(id: string): string | undefined {
    return [...this.#members].find(([, memberId]) => memberId === id)?.[0]
  }

  get #epochKey(): string {
    return `${this.#prefix}epoch`
  }

  #holderKey(epoch: number | ''): string {
    return `${this.#prefix}holder/${epoch}`
  }

  async #swap({ expect, record, holder, owner, leaseId }: Change): Promise<SwapOutcome> {
    const puts = [
      ...(record === null ? [] : [{ key: this.#epochKey, value: JSON.stringify(record) }]),
      ...(holder === null ? [] : [{ key: this.#holderKey(holder), value: owner, leaseId }]),
    ]
    try {
      const reply = await this.#etcd.swap(this.#epochKey, expect, puts, swapLimitMs(expect))
      return reply.done ? { result: 'won', revision: reply.revision, leaseId } : { result: 'lost' }
    } catch (error) {
      return { result: 'unknown', reason: messageOf(error) }
    }
  }
}
