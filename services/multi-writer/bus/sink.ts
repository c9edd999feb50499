// The downstream system of one consumer group. It applies the effects and grants the lease, so it can fence old leaders.
import {
  covers,
  type EventId,
  type GroupReport,
  mergeOffsets,
  type Offsets,
  type SyncReply,
  type SyncRequest,
} from '#services/shared/multi-writer/delivery.ts'
import type { Topology } from '#schema/topology/topology.ts'

export const leaseMs = 2000

export class Sink {
  readonly report: GroupReport = { region: null, finished: {}, effects: null }
  readonly #topology: Pick<Topology, 'home' | 'regions'>
  /** Each origin's events first arrive in order, so one number per origin identifies all that were applied. */
  readonly #inbox: Offsets = {}
  #replicated: Offsets = {}
  #lease = { member: '', term: 0, renewedMs: -Infinity, usedMs: -Infinity }

  constructor(topology: Pick<Topology, 'home' | 'regions'>) {
    this.#topology = topology
  }

  sync(request: SyncRequest, nowMs: number): SyncReply {
    const { member, committed } = request
    if (member !== this.#lease.member && this.#mayTakeOver(request, nowMs)) {
      this.#lease = { member, term: this.#lease.term + 1, renewedMs: nowMs, usedMs: nowMs }
      this.report.region = request.region
    }
    const isLeader = member === this.#lease.member
    if (!isLeader || this.#topology.regions.length === 1) this.#replicated = mergeOffsets(this.#replicated, committed)
    if (!isLeader) return { term: null, replicated: this.#replicated }
    this.#lease.renewedMs = nowMs
    if (request.hasBatch || request.events.length > 0) this.#lease.usedMs = nowMs
    if (request.term === this.#lease.term) for (const event of request.events) this.#apply(request, event)
    if (!request.hasBatch) this.report.finished = committed
    return { term: this.#lease.term, replicated: this.#replicated }
  }

  /** An idle group returns to the home region, so that every drill starts alike. */
  #mayTakeOver({ region, committed }: SyncRequest, nowMs: number): boolean {
    const sinceMs = region === this.#topology.home ? this.#lease.usedMs : this.#lease.renewedMs
    return nowMs - sinceMs > leaseMs && covers(committed, this.#replicated)
  }

  #apply({ group }: SyncRequest, event: EventId): void {
    if (group === 'deduplicating' && event.seq <= (this.#inbox[event.origin] ?? 0)) return
    this.#inbox[event.origin] = event.seq
    this.report.effects?.push(event)
  }
}
