// Chooses the regions for one data set's names from the readiness of its gates. The published write region only breaks ties.
import { isDeepStrictEqual } from 'node:util'
import type { DataSet } from '#protocol/reference/data-set.ts'
import { mapSites } from '#protocol/layout.ts'
import type { WriteRegion } from '#protocol/reference/permit.ts'
import type { RegionReadiness } from '#protocol/reference/readiness.ts'
import type { Region } from '#protocol/sites.ts'
import { monotonicMs } from '#runtime/clock.ts'
import type { Log } from '#runtime/log.ts'
import { chooseWriteRegion, type Health, readableRegions } from './choice.ts'

/** The regions to which a data set's names currently resolve. */
export interface DnsRoutes {
  readonly writeRegion: Region
  readonly readable: ReadonlySet<Region>
}

export class DataSetRouter {
  readonly dataSet: DataSet
  readonly #log: Log
  #health: Health
  #published: WriteRegion | null = null
  #now: DnsRoutes

  constructor(dataSet: DataSet, log: Log) {
    const regions = dataSet.replicas
    this.dataSet = dataSet
    this.#log = log
    this.#now = { writeRegion: dataSet.home, readable: new Set(regions) }
    this.#health = mapSites(regions, () => ({ writesSince: null, reads: 'none' }))
  }

  /** Ignores a region that has no replica of this data set. */
  observe(region: Region, readiness: RegionReadiness): void {
    const previous = this.#health[region]
    if (previous === undefined) return
    const { writable = false, reads = 'none' } = readiness.get(this.dataSet.name) ?? {}
    const health = { writesSince: writable ? (previous.writesSince ?? monotonicMs()) : null, reads }
    if (isDeepStrictEqual(health, previous)) return
    this.#health = { ...this.#health, [region]: health }
    this.#log.info({ region, writes: writable, reads }, 'health changed')
    this.#decide(this.#health)
  }

  get now(): DnsRoutes {
    return this.#now
  }

  /** @returns null if the update was accepted, or the current epoch if the update is stale */
  publish(update: WriteRegion): number | null {
    if (this.#published !== null && update.epoch < this.#published.epoch) return this.#published.epoch
    this.#published = update
    this.#decide(this.#health)
    return null
  }

  status(): Record<string, unknown> {
    return { published: this.#published, health: this.#health }
  }

  #decide(health: Health): void {
    const { writeRegion: from, readable } = this.#now
    const to = chooseWriteRegion(from, health, this.#published?.region ?? null)
    this.#now = { writeRegion: to, readable: readableRegions(readable, health) }
    if (from !== to) this.#log.info({ from, to }, 'write region changed')
  }
}
