// One region's member of a consumer group. Every member follows the log, but only the leader delivers.
import type { z } from 'zod'
import { parseJson } from '#util/parse-json.ts'
import {
  covers,
  type EventId,
  type GroupName,
  mergeOffsets,
  type Offsets,
  type SyncReply,
  type SyncRequest,
} from '#services/shared/multi-writer/delivery.ts'

/** Kafka's `auto.commit.interval.ms`. */
const commitEveryMs = 1000
/** Kafka's `max.poll.records`. */
const maxBatch = 500

interface Ports {
  sync(request: Omit<SyncRequest, 'region' | 'member'>): Promise<SyncReply>
  /** Stores offsets in this region. They reach the other regions asynchronously. */
  commit(offsets: Offsets): Promise<void>
}

const offsetsOf = (events: readonly EventId[]): Offsets =>
  Object.fromEntries(events.map(({ origin, seq }) => [origin, seq]))

/** Returns undefined for a malformed record. Throwing would restart the subscription, which would reach it again. */
export function decodeRecord<Message>(shape: z.ZodType<Message>, origin: string, value: Buffer): Message | undefined {
  return shape.safeParse({ ...(parseJson(String(value)) as object), origin }).data
}

export class Consumer {
  readonly #group: GroupName
  readonly #ports: Ports
  readonly #received: Offsets = {}
  /** By origin, the events after a gap. They wait until the origin resends it, or a commit covers it. */
  readonly #early = new Map<string, Set<number>>()
  #committed: Offsets = {}
  #committedAtMs = -Infinity
  /** Committed by any member, or delivered by this one. */
  #position: Offsets = {}
  /** The events after `#position`. */
  #pending: EventId[] = []
  /** At most once: committed, but not yet delivered. */
  #batch: EventId[] = []
  #term: number | null = null

  constructor(group: GroupName, ports: Ports) {
    this.#group = group
    this.#ports = ports
  }

  /** Ignores an event that the relay or the bridge has repeated, and the regions' progress reports, whose `seq` is 0. */
  receive({ origin, seq }: EventId): void {
    if (seq < this.#nextSeq(origin)) return
    this.#early.set(origin, (this.#early.get(origin) ?? new Set<number>()).add(seq))
    this.#release(origin)
  }

  #nextSeq(origin: string): number {
    return Math.max(this.#received[origin] ?? 0, this.#position[origin] ?? 0) + 1
  }

  #release(origin: string): void {
    for (let seq = this.#nextSeq(origin); this.#early.get(origin)?.delete(seq); seq += 1) {
      this.#received[origin] = seq
      this.#pending.push({ origin, seq })
    }
  }

  learnCommit(offsets: Offsets): void {
    this.#committed = mergeOffsets(this.#committed, offsets)
    this.#advance(offsets)
    for (const origin of this.#early.keys()) this.#release(origin)
  }

  /** Calls must not overlap. Rejects if a port does, after which it is safe to call again. */
  poll(nowMs: number): Promise<void> {
    return this.#group === 'at-most-once' ? this.#commitThenDeliver() : this.#deliverThenCommit(nowMs)
  }

  async #deliverThenCommit(nowMs: number): Promise<void> {
    const events = this.#term === null ? [] : this.#pending.slice(0, maxBatch)
    if ((await this.#sync(events)) === null) return
    this.#advance(offsetsOf(events))
    if (nowMs - this.#committedAtMs < commitEveryMs || covers(this.#committed, this.#position)) return
    await this.#commit(this.#position)
    this.#committedAtMs = nowMs
  }

  async #commitThenDeliver(): Promise<void> {
    const lease = await this.#sync([])
    // A commit that exists only here would be lost with the region, and the next leader would repeat the batch.
    if (lease === null || !covers(lease.replicated, offsetsOf(this.#batch))) return
    if (this.#batch.length > 0 && (await this.#sync(this.#batch.splice(0))) === null) return
    const batch = this.#pending.slice(0, maxBatch)
    if (batch.length > 0) await this.#commit(mergeOffsets(this.#position, offsetsOf(batch)))
    this.#batch = batch
  }

  /** @returns null unless this member has been the leader since its previous call */
  async #sync(events: EventId[]): Promise<SyncReply | null> {
    const state = { group: this.#group, term: this.#term, committed: this.#committed, hasBatch: this.#batch.length > 0 }
    const reply = await this.#ports.sync({ ...state, events })
    if (reply.term !== null && reply.term === this.#term) return reply
    this.#term = reply.term
    this.#batch = []
    return null
  }

  async #commit(offsets: Offsets): Promise<void> {
    await this.#ports.commit(offsets)
    this.learnCommit(offsets)
  }

  #advance(offsets: Offsets): void {
    this.#position = mergeOffsets(this.#position, offsets)
    this.#pending = this.#pending.filter(({ origin, seq }) => seq > (this.#position[origin] ?? 0))
  }
}
