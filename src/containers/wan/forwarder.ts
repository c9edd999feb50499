// Classifies, delays, drops and readdresses packets between sites. It uses no device or clock, so tests can drive it.
import { parseAddress } from '#util/ipv4-address.ts'
import type { Addressing, Router } from './addressing.ts'
import { DelayQueue, slotBytes } from './delay-queue.ts'
import { ipv4, isIpv4Packet } from './ipv4.ts'
import {
  classCount,
  counterFields,
  counterWidth,
  settingFields,
  settingWidth,
  type SharedTable,
} from './shared-table.ts'

const timingFields = [settingFields.delayMs, settingFields.bandwidthBps, settingFields.ownBandwidth] as const

function linkOf(flow: number): number {
  return Math.floor(flow / classCount)
}

/** A rate-limited link buffers at most this many bytes, and at most one second of traffic. */
export const queueLimitBytes = 256 * 1024
/** Minimum buffer of two packets, so that a very slow link still passes traffic. More would cause timeouts. */
const queueFloorBytes = 2 * 1500

/**
 * The data plane wakes up this much after a packet is due, so that one wake-up can deliver a burst, such as a heartbeat
 * to all peers. A wake-up costs far more CPU time than a packet.
 */
export const maxCoalesceMs = 0.25

export class Forwarder {
  readonly queue: DelayQueue
  readonly #table: SharedTable
  readonly #random: () => number
  readonly #route: Router
  // The uplink of each address on a remote host.
  readonly #uplinkOf = new Map<number, number>()
  // Per flow: when its last packet is due and the delay under which that was decided.
  readonly #lastDueMs: Float64Array
  readonly #lastDelayMs: Float64Array
  // Per transmit queue: when its last byte will be sent. Per-class queues come first, then the per-link shared queues.
  readonly #sentAtMs: Float64Array
  // Per slot: when the packet leaves the transmit queue.
  readonly #slotSentMs: Float64Array
  // Per slot: the flows that the packet must still cross after it leaves its current filter's link.
  readonly #onward = new Map<number, number[]>()
  // Per link: packets in flight. A quarter of the slots is reserved evenly among the links; the rest are shared.
  readonly #inFlight: Int32Array
  readonly #ownSlots: number
  #ownSlotsFree: number
  // Copy of the timing settings under which the queued packets were scheduled, used to detect changes.
  readonly #timing: Float64Array
  #version: number
  #coalesceMs = maxCoalesceMs

  constructor(table: SharedTable, addressing: Addressing, capacity: number, random: () => number) {
    const { linkCount, flowCount } = table
    this.queue = new DelayQueue(capacity)
    this.#inFlight = new Int32Array(linkCount)
    this.#ownSlots = Math.floor(capacity / 4 / linkCount)
    this.#ownSlotsFree = this.#ownSlots * linkCount
    this.#table = table
    this.#random = random
    this.#route = addressing.createRouter(table)
    for (const [index, { containers }] of table.uplinks.entries())
      for (const address of containers) this.#uplinkOf.set(parseAddress(address), index)
    this.#lastDueMs = new Float64Array(flowCount)
    this.#lastDelayMs = new Float64Array(flowCount)
    this.#sentAtMs = new Float64Array(flowCount + linkCount)
    this.#slotSentMs = new Float64Array(capacity)
    this.#timing = new Float64Array(flowCount * timingFields.length)
    this.#version = table.version()
    this.#changedLinks()
  }

  /** Takes the packet that was read into `slot`: it is queued, or dropped and its slot released. */
  admit(slot: number, length: number, nowMs: number): void {
    const { view } = this.queue
    const at = slot * slotBytes
    // Look up the source's real network delay before routing, which may rewrite the addresses. The source address is
    // the real one only before routing, and the destination address only after it.
    const inboundMs = this.#realDelayMs(at + ipv4.source)
    const flow = isIpv4Packet(view, at, length) ? this.#route(view, at, length) : -1
    if (flow < 0) {
      this.queue.release(slot)
      return
    }
    this.#followChanges(nowMs)
    this.queue.lengths[slot] = length
    let first = flow
    for (let index = 0; index < this.#table.filters.length; index += 1) {
      if (!this.#table.filters[index]!.select(view, at)) continue
      this.#onward.set(slot, [...(this.#onward.get(slot) ?? []), first])
      first = this.#table.filterFlow(index)
    }
    this.#enter(slot, first, nowMs, inboundMs)
  }

  #enter(slot: number, flow: number, nowMs: number, inboundMs: number): void {
    const length = this.queue.lengths[slot]!
    const dueMs = this.#hasCapacity(linkOf(flow)) ? this.#dueMs(flow, slot, length, nowMs) : -1
    if (dueMs < 0) {
      this.drop(slot, flow)
      return
    }
    const realMs = this.#onward.has(slot) ? 0 : inboundMs + this.#realDelayMs(slot * slotBytes + ipv4.destination)
    this.queue.tags[slot] = flow
    this.queue.push(slot, dueMs - realMs)
    this.#countInFlight(linkOf(flow), 1)
  }

  /**
   * The slot of the next packet to write out, or -1 if none is due. Packets in flight on a link that has gone down meanwhile
   * are lost. The caller calls `delivered` or `drop` for each slot.
   */
  nextDelivery(nowMs: number): number {
    this.#followChanges(nowMs)
    for (;;) {
      const slot = this.queue.pop(nowMs)
      if (slot < 0) return -1
      const flow = this.queue.tags[slot]!
      this.#countInFlight(linkOf(flow), -1)
      if (this.#table.settings[this.#table.activeOffset() + flow * settingWidth + settingFields.up] !== 1) {
        this.drop(slot, flow)
        continue
      }
      const onward = this.#onward.get(slot)
      if (onward === undefined) return slot
      if (onward.length === 1) this.#onward.delete(slot)
      this.#enter(slot, onward.pop()!, nowMs, this.#realDelayMs(slot * slotBytes + ipv4.source))
    }
  }

  /** When to call `nextDelivery` again. Coalescing adds at most 5% to the shortest link's delay. */
  nextWakeMs(): number {
    return this.queue.nextDueMs() + this.#coalesceMs
  }

  delivered(slot: number): void {
    const at = this.queue.tags[slot]! * counterWidth
    const { counters } = this.#table
    counters[at + counterFields.packets]! += 1
    counters[at + counterFields.bytes]! += this.queue.lengths[slot]!
    this.queue.release(slot)
  }

  drop(slot: number, flow: number): void {
    this.#table.counters[flow * counterWidth + counterFields.dropped]! += 1
    this.#onward.delete(slot)
    this.queue.release(slot)
  }

  // The real network delay between the WAN's host and the host of the address at this offset. It is subtracted from the
  // emulated delay.
  #realDelayMs(offset: number): number {
    const uplink = this.#uplinkOf.size === 0 ? undefined : this.#uplinkOf.get(this.queue.view.getUint32(offset))
    return uplink === undefined ? 0 : this.#table.realDelaysMs[uplink]!
  }

  // Whether a link may queue another packet. Beyond its reserved slots, it may use only as many shared slots as remain
  // free, so a slow link cannot exhaust the pool.
  #hasCapacity(link: number): boolean {
    const shared = this.#inFlight[link]! - this.#ownSlots
    return shared < 0 || shared < this.queue.free - this.#ownSlotsFree
  }

  #countInFlight(link: number, change: 1 | -1): void {
    const before = this.#inFlight[link]!
    this.#inFlight[link] = before + change
    if (Math.min(before, before + change) < this.#ownSlots) this.#ownSlotsFree -= change
  }

  // When the packet is due at the far end; -1 if it is lost.
  #dueMs(flow: number, slot: number, length: number, nowMs: number): number {
    const { settings } = this.#table
    const at = this.#table.activeOffset() + flow * settingWidth
    if (settings[at + settingFields.up] !== 1) return -1
    const loss = settings[at + settingFields.loss]!
    if (loss > 0 && this.#random() < loss) return -1
    const sentMs = this.#sentMs(flow, at, length, nowMs)
    if (sentMs < 0) return -1
    this.#slotSentMs[slot] = sentMs
    const reorder = settings[at + settingFields.reorder]!
    if (reorder > 0 && this.#random() < reorder) {
      this.#table.counters[flow * counterWidth + counterFields.reordered]! += 1
      return sentMs
    }
    const delayMs = settings[at + settingFields.delayMs]!
    const jitter = settings[at + settingFields.jitter]!
    const dueMs = sentMs + (jitter === 0 ? delayMs : delayMs * (1 + jitter * (2 * this.#random() - 1)))
    // Jitter never reorders packets. A new delay acts like a new route, so packets on the old one may be overtaken.
    const inOrderMs = this.#lastDelayMs[flow] === delayMs ? Math.max(dueMs, this.#lastDueMs[flow]!) : dueMs
    this.#lastDelayMs[flow] = delayMs
    this.#lastDueMs[flow] = inOrderMs
    return inOrderMs
  }

  // When the packet leaves the transmit queue; -1 if the queue is full.
  #sentMs(flow: number, at: number, length: number, nowMs: number): number {
    const bandwidthBps = this.#table.settings[at + settingFields.bandwidthBps]!
    if (bandwidthBps === 0) return nowMs
    const own = this.#table.settings[at + settingFields.ownBandwidth] === 1
    const queue = own ? flow : this.#table.flowCount + linkOf(flow)
    const bytesPerMs = bandwidthBps / 8000
    const limitBytes = Math.max(queueFloorBytes, Math.min(queueLimitBytes, bytesPerMs * 1000))
    const startMs = Math.max(nowMs, this.#sentAtMs[queue]!)
    if ((startMs - nowMs) * bytesPerMs + length > limitBytes) return -1
    this.#sentAtMs[queue] = startMs + length / bytesPerMs
    return this.#sentAtMs[queue]
  }

  // Reschedules packets in flight when settings change, so that healing a slow link takes effect immediately.
  #followChanges(nowMs: number): void {
    const version = this.#table.version()
    if (version === this.#version) return
    this.#version = version
    const changed = this.#changedLinks()
    if (changed.size === 0) return
    for (const link of changed) {
      this.#sentAtMs[this.#table.flowCount + link] = nowMs
      this.#sentAtMs.fill(nowMs, link * classCount, (link + 1) * classCount)
      this.#lastDueMs.fill(0, link * classCount, (link + 1) * classCount)
    }
    this.queue.retime(
      (slot) => changed.has(linkOf(this.queue.tags[slot]!)),
      (slot, dueMs) => this.#dueAgainMs(slot, dueMs, nowMs),
    )
  }

  // New due time of a packet under the current settings; -1 if it no longer fits into the transmit queue.
  #dueAgainMs(slot: number, dueMs: number, nowMs: number): number {
    const flow = this.queue.tags[slot]!
    const at = this.#table.activeOffset() + flow * settingWidth
    const delayMs = this.#table.settings[at + settingFields.delayMs]!
    let againMs = Math.min(dueMs, nowMs + delayMs)
    if (this.#slotSentMs[slot]! > nowMs) {
      const sentMs = this.#sentMs(flow, at, this.queue.lengths[slot]!, nowMs)
      if (sentMs < 0) {
        this.#countInFlight(linkOf(flow), -1)
        this.drop(slot, flow)
        return -1
      }
      this.#slotSentMs[slot] = sentMs
      againMs = sentMs + delayMs
    }
    this.#lastDelayMs[flow] = delayMs
    this.#lastDueMs[flow] = Math.max(this.#lastDueMs[flow]!, againMs)
    return againMs
  }

  // Links whose delay or bandwidth has changed for any class since the previous call.
  #changedLinks(): ReadonlySet<number> {
    const changed = new Set<number>()
    const offset = this.#table.activeOffset()
    this.#coalesceMs = maxCoalesceMs
    for (let flow = 0; flow < this.#table.flowCount; flow += 1)
      for (const [index, field] of timingFields.entries()) {
        const value = this.#table.settings[offset + flow * settingWidth + field]!
        if (field === settingFields.delayMs && value > 0) this.#coalesceMs = Math.min(this.#coalesceMs, value / 20)
        const at = flow * timingFields.length + index
        if (this.#timing[at] === value) continue
        this.#timing[at] = value
        changed.add(linkOf(flow))
      }
    return changed
  }
}
