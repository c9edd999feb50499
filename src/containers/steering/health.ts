// An agent's own view of the regions' health. It needs no control plane, so steering continues when that is down.
import { EventEmitter } from 'node:events'
import { connect } from 'node:net'
import { nearestRegion, valueForSite } from '#schema/topology/layout.ts'
import { ports, type Region } from '#schema/topology/sites.ts'
import type { AgentStatus, HealthLevel, Origins } from '#schema/steering/agent.ts'
import { parseReadiness, type RegionReadiness } from '#schema/steering/readiness.ts'
import { attemptRequest, createConnectionPool } from '#util/attempt.ts'
import { monotonicMs } from '#util/clock.ts'
import { onLines } from '#util/lines.ts'
import { pause } from '#util/wait.ts'
import type { SteeringAgent } from './agent.ts'
import { Hysteresis } from './hysteresis.ts'

/** The nearest region serves this site's reads, so its loss must be detected soonest. */
const nearestFeed = { heartbeatMs: 300, silenceLimitMs: 950 }
const remoteFeed = { heartbeatMs: 900, silenceLimitMs: 2700 }
const feedConnectTimeoutMs = 1000
const feedReconnectDelayMs = 250
const feedLevels = { fresh: 'healthy', stale: 'degraded', none: 'down' } as const

/** Receives the result of one check, or one line of a readiness feed. */
type Observer = (failure: string | null, readiness?: RegionReadiness) => void
type Agent = Pick<SteeringAgent, 'config' | 'isFailing' | 'record'>

/** The URL that checks a region. Requires `healthUrl`. */
export function checkUrl({ hosts, healthUrl, dataSets }: Origins, region: Region): URL {
  return new URL(`http://${hosts[region]}${healthUrl?.startsWith(':') ? '' : `:${dataSets[0]?.port}`}${healthUrl}`)
}

async function poll({ config }: Agent, region: Region, observe: Observer): Promise<never> {
  const { interval, timeout: timeoutMs } = config.settings['health-check']
  const { href, origin, pathname, search } = checkUrl(config.origins, region)
  const request = { origin, path: pathname + search, method: 'GET', headers: {}, body: null, timeoutMs } as const
  const pool = createConnectionPool(timeoutMs)
  for (;;) {
    const nextMs = monotonicMs() + interval
    const { status, error } = await attemptRequest(pool, request)
    observe(status !== null && status < 400 ? null : `GET ${href}: ${error ?? `status ${status}`}`)
    await pause(Math.max(0, nextMs - monotonicMs()))
  }
}

function subscribe(agent: Agent, region: Region, observe: Observer): void {
  const { origins, topology, site } = agent.config
  const { heartbeatMs, silenceLimitMs } = region === nearestRegion(topology, site) ? nearestFeed : remoteFeed
  const host = valueForSite(origins.hosts, region)
  const socket = connect({ host, port: ports.readiness, timeout: feedConnectTimeoutMs })
  socket.on('connect', () => socket.setTimeout(silenceLimitMs).write(`${heartbeatMs}\n`))
  onLines(socket, (line) => observe(null, parseReadiness(line)))
  socket.on('timeout', () => socket.destroy())
  socket.on('error', () => socket.destroy())
  socket.on('close', () => {
    observe(`the readiness feed of ${host} is unreachable`)
    setTimeout(subscribe, feedReconnectDelayMs, agent, region, observe)
  })
}

/** One data set in one region. */
interface Replica {
  readonly region: Region
  readonly dataSet: string
  readonly state: Hysteresis
  /** Null until the first check has ended. */
  level: HealthLevel | null
  writableSinceMs: number | null
}

/** Checks `regions` until the process exits. Emits `change` when a level or a write region changes. */
export class HealthMonitor extends EventEmitter<{ change: [] }> {
  readonly #agent: Agent
  readonly #replicas: readonly Replica[]
  readonly #writeRegions: Map<string, Region>

  constructor(agent: Agent, regions: readonly Region[], source?: (...args: Parameters<typeof poll>) => unknown) {
    super()
    const { origins, settings } = agent.config
    const hasFeed = origins.healthUrl === null
    const limits = { ...settings['health-check'], ...(hasFeed && { fall: 1, rise: 1 }) }
    const replicasOf = ({ name: dataSet, regions: own }: Origins['dataSets'][number]): Replica[] =>
      own.map((region) => ({ region, dataSet, state: new Hysteresis(limits), level: null, writableSinceMs: null }))
    this.#agent = agent
    this.#replicas = origins.dataSets.flatMap(replicasOf).filter(({ region }) => regions.includes(region))
    this.#writeRegions = new Map(hasFeed ? origins.dataSets.map(({ name, home }) => [name, home]) : [])
    if (origins.isManual) {
      for (const region of regions) this.#observe(region, null)
      return
    }
    const watch = source ?? (hasFeed ? subscribe : poll)
    for (const region of regions)
      watch(agent, region, (failure, readiness) =>
        agent.isFailing('blind')
          ? this.#observe(region, 'the health checker is blind')
          : this.#observe(region, failure, readiness),
      )
  }

  /** Whether every region has been checked once. A region is `down` until then. */
  get hasChecked(): boolean {
    return this.#replicas.every(({ level }) => level !== null)
  }

  level(region: Region, dataSet: string): HealthLevel {
    return this.#replicas.find((replica) => replica.region === region && replica.dataSet === dataSet)?.level ?? 'down'
  }

  /** Null unless a readiness feed routes the writes. While no region is writable, the last one is kept (fail open). */
  writeRegion(dataSet: string): Region | null {
    return this.#writeRegions.get(dataSet) ?? null
  }

  unhealthy(): AgentStatus['unhealthy'] {
    return Object.fromEntries(
      this.#replicas.flatMap(({ region, state }) => (state.problem ? [[region, state.problem]] : [])),
    )
  }

  #observe(region: Region, failure: string | null, readiness?: RegionReadiness): void {
    const nowMs = monotonicMs()
    let hasChanged = false
    for (const replica of this.#replicas.filter((candidate) => candidate.region === region)) {
      const { dataSet, state } = replica
      const { writable = false, reads = readiness ? 'none' : 'fresh' } = readiness?.get(dataSet) ?? {}
      state.observe(failure ?? (reads === 'none' ? `not ready to serve ${dataSet}` : null), nowMs)
      const level = state.problem === null ? feedLevels[reads] : 'down'
      replica.writableSinceMs = writable ? (replica.writableSinceMs ?? nowMs) : null
      hasChanged = this.#moveWrites(dataSet) || level !== replica.level || hasChanged
      replica.level = level
    }
    if (hasChanged) this.emit('change')
  }

  /**
   * Routes writes to the region that became writable most recently, because a former primary that is cut off keeps
   * reporting itself as writable for a short time. Returns whether the write region changed.
   */
  #moveWrites(dataSet: string): boolean {
    const from = this.writeRegion(dataSet)
    const to = this.#replicas
      .filter((replica) => replica.dataSet === dataSet && replica.writableSinceMs !== null)
      .toSorted((left, right) => right.writableSinceMs! - left.writableSinceMs!)[0]?.region
    if (to === undefined || to === from) return false
    this.#writeRegions.set(dataSet, to)
    this.#agent.record('writes-moved', `${to} is ready for writes to ${dataSet}`, { from, to, dataSet })
    return true
  }
}
