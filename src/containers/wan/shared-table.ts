// Memory shared by the main thread and the data plane: effective settings and counters for each link and class.
// New settings are written to a spare table and activated by one atomic store, so they all take effect together.
import type { TransitNetwork } from '#schema/topology/hosts.ts'
import { linkClasses, type LinkClass, type Site } from '#schema/topology/sites.ts'
import type { LinkSetting } from '#schema/world/wan.ts'
import { Filter, filterBytes, filterCount } from './filters.ts'
import { type EffectiveSetting, unshaped } from './layers.ts'

export const classCount = linkClasses.length

// Several tables rotate, so that the data plane never reads a partially written one.
const tableCount = 8
/** Fields of one link and class in a table. */
export const settingFields = {
  up: 0,
  delayMs: 1,
  jitter: 2,
  loss: 3,
  reorder: 4,
  bandwidthBps: 5,
  /** 1 if the bandwidth is the class's own, 0 if it is shared by all traffic of the link. */
  ownBandwidth: 6,
} as const
export const settingWidth = 7
export const counterFields = { packets: 0, bytes: 1, dropped: 2, reordered: 3 } as const
export const counterWidth = 4

export interface SharedMemory {
  readonly sites: readonly Site[]
  readonly settings: SharedArrayBuffer
  readonly counters: SharedArrayBuffer
  readonly filters: SharedArrayBuffer
  readonly control: SharedArrayBuffer
  readonly uplinks: TransitNetwork['uplinks']
  readonly realDelays: SharedArrayBuffer
}

export function createSharedMemory(sites: readonly Site[], uplinks: TransitNetwork['uplinks'] = []): SharedMemory {
  const flowCount = (sites.length ** 2 + filterCount) * classCount
  return {
    sites,
    settings: new SharedArrayBuffer(tableCount * flowCount * settingWidth * 8),
    counters: new SharedArrayBuffer(flowCount * counterWidth * 8),
    filters: new SharedArrayBuffer(filterBytes),
    // Two int32 values: the index of the active table and a version counter.
    control: new SharedArrayBuffer(8),
    uplinks,
    realDelays: new SharedArrayBuffer(uplinks.length * 8),
  }
}

/** Typed view of the shared memory. A setting is at `activeOffset()` + flow * settingWidth + field. */
export class SharedTable {
  readonly sites: readonly Site[]
  /** Number of ordered pairs of sites, including each site paired with itself, plus the number of filters. */
  readonly linkCount: number
  readonly filters: readonly Filter[]
  readonly flowCount: number
  readonly settings: Float64Array
  readonly counters: Float64Array
  readonly uplinks: TransitNetwork['uplinks']
  /** The one-way delay between the hub and each uplink. */
  readonly realDelaysMs: Float64Array
  readonly #tableSize: number
  readonly #control: Int32Array

  constructor(memory: SharedMemory) {
    this.sites = memory.sites
    this.linkCount = memory.sites.length ** 2 + filterCount
    this.filters = Array.from({ length: filterCount }, (_, index) => new Filter(memory.filters, index))
    this.flowCount = this.linkCount * classCount
    this.#tableSize = this.flowCount * settingWidth
    this.settings = new Float64Array(memory.settings)
    this.counters = new Float64Array(memory.counters)
    this.uplinks = memory.uplinks
    this.realDelaysMs = new Float64Array(memory.realDelays)
    this.#control = new Int32Array(memory.control)
  }

  /** Index of a flow, which is one traffic class on one directed link. */
  flowIndex(from: number, to: number, linkClass: number): number {
    return (from * this.sites.length + to) * classCount + linkClass
  }

  filterFlow(index: number): number {
    return (this.sites.length ** 2 + index) * classCount
  }

  activeOffset(): number {
    return Atomics.load(this.#control, 0) * this.#tableSize
  }

  /** Incremented by every `publish`. */
  version(): number {
    return Atomics.load(this.#control, 1)
  }

  /** Activates new settings for all links atomically. Main thread only. */
  publish(
    effective: (from: Site, to: Site, linkClass: LinkClass) => EffectiveSetting,
    ofFilters: readonly (LinkSetting | undefined)[] = [],
  ): void {
    const next = (Atomics.load(this.#control, 0) + 1) % tableCount
    const write = (flow: number, setting: LinkSetting): void => {
      for (const [field, offset] of Object.entries(settingFields))
        this.settings[next * this.#tableSize + flow * settingWidth + offset] = Number(Reflect.get(setting, field))
    }
    for (const [from, fromSite] of this.sites.entries())
      for (const [to, toSite] of this.sites.entries())
        for (const [index, linkClass] of linkClasses.entries())
          write(this.flowIndex(from, to, index), from === to ? unshaped : effective(fromSite, toSite, linkClass))
    for (const index of this.filters.keys()) write(this.filterFlow(index), { ...unshaped, ...ofFilters[index] })
    Atomics.store(this.#control, 0, next)
    Atomics.add(this.#control, 1, 1)
  }

  /**
   * Stores the measured delay to a remote host. Changes below 0.1 ms are ignored, because each increase can reorder
   * packets.
   */
  setRealDelay(uplink: number, delayMs: number): void {
    if (Math.abs(delayMs - this.realDelaysMs[uplink]!) >= 0.1) this.realDelaysMs[uplink] = delayMs
  }

  counter(flow: number, field: keyof typeof counterFields): number {
    return this.counters[flow * counterWidth + counterFields[field]]!
  }
}
