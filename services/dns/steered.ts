// Where the names of one data set lead: decided by checks of its own gates. What controllers publish only makes it look again at once.
import { isDeepStrictEqual } from 'node:util'
import { type DataSet, portsOf } from '#protocol/data-set.ts'
import type { WriteRegion } from '#protocol/permit.ts'
import type { Region } from '#protocol/sites.ts'
import type { Log } from '#runtime/log.ts'
import { chooseWriteRegion, type Health, readableRegions } from './choice.ts'
import { type HealthChecks, startHealthChecks } from './health.ts'

/** What answers are made from. */
export interface Steering {
  readonly writeRegion: Region
  readonly readable: ReadonlySet<Region>
}

export class Steered {
  readonly dataSet: DataSet
  readonly #log: Log
  readonly #checks: HealthChecks
  #published: WriteRegion | null = null
  #now: Steering

  constructor(dataSet: DataSet, log: Log) {
    const regions = dataSet.replicas
    this.dataSet = dataSet
    this.#log = log
    this.#now = { writeRegion: dataSet.home, readable: new Set(regions) }
    const { app } = portsOf(dataSet)
    this.#checks = startHealthChecks({
      regions,
      authority: (region) => `gate.${region}:${app}`,
      onChange: (health) => this.#decide(health),
      log,
    })
  }

  get now(): Steering {
    return this.#now
  }

  /** @returns the higher epoch that is known already; null: it is taken */
  publish(told: WriteRegion): number | null {
    if (this.#published !== null && told.epoch < this.#published.epoch) return this.#published.epoch
    // Controllers tell it over and over; only news is a reason to look often.
    const isNews = !isDeepStrictEqual(this.#published, told)
    this.#published = told
    this.#decide(this.#checks.current())
    if (isNews) this.#checks.hurry()
    return null
  }

  status(): Record<string, unknown> {
    return { published: this.#published, health: this.#checks.current(), checksEveryMs: this.#checks.intervalMs() }
  }

  #decide(health: Health): void {
    const { writeRegion: from, readable } = this.#now
    const to = chooseWriteRegion(from, health, this.#published?.region ?? null)
    this.#now = { writeRegion: to, readable: readableRegions(readable, health) }
    if (from !== to) this.#log.info({ from, to }, 'write region changed')
  }
}
