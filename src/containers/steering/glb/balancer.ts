// Turns health and the operator's overrides into HAProxy's routes. No JavaScript runs per request.
import { EventEmitter } from 'node:events'
import { nearestFirst, siteKeys } from '#schema/topology/layout.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { AgentStatus, HealthLevel } from '#schema/steering/agent.ts'
import type { ModeStatus, SteeringAgent } from '../agent.ts'
import { HealthMonitor } from '../health.ts'
import type { Backend } from './config.ts'
import { Haproxy } from './haproxy.ts'
import { chooseRoute, type Route } from './route.ts'

/** Envoy's default `base_ejection_time`. */
const ejectionMs = 30_000

/** Runs HAProxy on each data set's port until the process exits. Emits `change` when health or a route may have changed. */
export class LoadBalancer extends EventEmitter<{ change: [] }> {
  readonly health: HealthMonitor
  readonly #agent: SteeringAgent
  readonly #pinned: Region | undefined
  readonly #backends: readonly Backend[]
  readonly #haproxy: Haproxy
  readonly #ejected = new Map<Region, string>()
  /** A region is absent until it has been up once. */
  readonly #isUp = new Map<Region, boolean>()

  /**
   * @param pinned a region that receives all requests for the data sets that it serves, regardless of its health and
   *   of the overrides
   */
  constructor(agent: SteeringAgent, pinned?: Region) {
    super()
    const { origins, topology, site } = agent.config
    const [all, hasFeed] = [siteKeys(origins.hosts), origins.healthUrl === null]
    const checked = pinned ? [pinned] : all
    const observers = new Map<Region, (failure: string | null) => void>()
    this.#agent = agent.on('change', () => this.#update())
    this.#pinned = pinned
    this.health = new HealthMonitor(agent, checked, hasFeed ? undefined : (_, region, to) => observers.set(region, to))
    this.health.on('change', () => this.#update())
    this.#backends = origins.dataSets.map((dataSet) => {
      const regions = nearestFirst(topology, site, dataSet.regions).filter((region) => all.includes(region))
      return { ...dataSet, regions, route: this.#route(dataSet.name, regions) }
    })
    this.#haproxy = new Haproxy(agent.config, this.#backends, hasFeed || origins.isManual ? [] : checked)
      .on('check', (region, failure) => observers.get(region)?.(failure))
      .on('outlier', (region) => this.#eject(region))
  }

  /** Resolves once HAProxy uses the reported routes. */
  async status(): Promise<Required<ModeStatus>> {
    const routes = this.#backends.map(({ name, route: { split, writeRegion, isPanicking } }) => {
      const detail = `backend ${Object.keys(split).join(', ') || 'none'}${isPanicking ? ' (panic: health ignored)' : ''}`
      return [name, { reads: split, writes: writeRegion ? { [writeRegion]: 1 } : split, detail }] as const
    })
    const unhealthy = this.#unhealthy()
    await this.#haproxy.settled
    return { problems: [], unhealthy, routes: Object.fromEntries(routes) }
  }

  #unhealthy(): AgentStatus['unhealthy'] {
    return { ...Object.fromEntries(this.#ejected), ...this.health.unhealthy() }
  }

  #eject(region: Region): void {
    if (this.#ejected.has(region)) return
    this.#ejected.set(region, `ejected after ${this.#agent.config.settings['eject-after']} consecutive failed requests`)
    setTimeout(() => this.#ejected.delete(region) && this.#update(), ejectionMs)
    this.#update()
  }

  #route(name: string, preferred: readonly Region[], previous?: Route): Route {
    const writeRegion = this.health.writeRegion(name)
    if (this.#pinned && preferred.includes(this.#pinned))
      return { split: { [this.#pinned]: 1 }, writeRegion, isPanicking: false }
    const levelOf = (region: Region): HealthLevel => {
      const level = this.health.level(region, name)
      return level === 'healthy' && this.#ejected.has(region) ? 'degraded' : level
    }
    return chooseRoute({ preferred, levelOf, traffic: this.#agent.traffic, writeRegion }, previous)
  }

  #update(): void {
    for (const backend of this.#backends) {
      backend.route = this.#route(backend.name, backend.regions, backend.route)
      this.#haproxy.apply(backend)
    }
    const unhealthy = this.#unhealthy()
    for (const region of this.#pinned ? [] : siteKeys(this.#agent.config.origins.hosts)) {
      const [wasUp, problem] = [this.#isUp.get(region), unhealthy[region]]
      if (wasUp === true && problem) this.#agent.record('region-down', `${region} is unhealthy: ${problem}`, { region })
      if (wasUp === false && !problem) this.#agent.record('region-up', `${region} is healthy again`, { region })
      if (wasUp === true || !problem) this.#isUp.set(region, !problem)
    }
    this.emit('change')
  }
}
