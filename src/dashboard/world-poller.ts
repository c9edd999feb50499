// Polls a world while the dashboard has viewers. Without viewers it only waits for the WAN container to exit, which leaves the CPU
// to the drill.
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { maxDockerOutageMs } from '#chaos/watchdog/watchdog.ts'
import { areasOf } from '#schema/topology/layout.ts'
import type { Engine } from '#world/docker/docker-engine.ts'
import type { Area } from '#schema/topology/sites.ts'
import type { TimelineEvent } from '#schema/record/timeline.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { HealthChecks } from '#world/docker/health-checks.ts'
import { inspectWorldLock } from '#world/locks/lock-state.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { readAgent, steeringAgents } from '#world/steering/agents.ts'
import { readInventory } from '#world/docker/world-containers.ts'
import { messageOf } from '#util/errors.ts'
import { dataSetsOf } from '#extensions/registry.ts'
import { eventSourcesOf } from '#observe/event-reader.ts'
import { listServices } from '#world/registry.ts'
import { targetName } from '#schema/topology/service.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { readHostEstimates } from '#world/remote-hosts/host-status.ts'
import { ClientFollower } from './client-follower.ts'
import { DrillFiles } from './drill-files.ts'
import { pollMs, slowPollMs, type WorldObservations } from './observed.ts'
import { EventFollower, probeWan, type WanObservation } from './probes.ts'
import { readServiceFlows } from './service-traffic.ts'
import { cachingProbe, pollProblems, pollStackState } from './stack-status.ts'

const presenceMs = 2000
/** The world counts as removed after this many consecutive polls that do not find it. */
const maxAbsentPolls = 2
/** How often to poll the clients' operations. It is short, so that the headline shows an outage within a second. */
const operationsMs = 200
const routeMs = 1500
const maxEvents = 100

export class WorldPoller {
  readonly observed: WorldObservations
  readonly changed: () => void
  readonly #docker: Engine['docker'] | null
  readonly #probe = cachingProbe()
  readonly #events = new EventFollower()
  readonly #drillFiles: DrillFiles
  readonly #stopping = new AbortController()
  #world: RunningWorld | null = null
  #healthChecks: HealthChecks | undefined
  #wanId = ''
  #mustReopen = false
  #viewers = 0
  #idling = new AbortController()
  #wake: () => void = () => {}
  #lastBytes: WanObservation | null = null

  /** @param source Docker, or the world of an external system */
  constructor(source: Engine['docker'] | RunningWorld, observed: WorldObservations, onChange: () => void) {
    this.#docker = 'gateway' in source ? null : source
    if ('gateway' in source) this.#world = source
    this.changed = onChange
    this.observed = observed
    this.#drillFiles = new DrillFiles(this.observed)
  }

  addViewer(): void {
    this.#viewers += 1
    // Publish at once, to replace the stale headline from before polling was paused.
    this.changed()
    this.#idling.abort()
  }

  removeViewer(): void {
    this.#viewers -= 1
    if (this.#viewers === 0) this.#lastBytes = null
  }

  /** Resolves when the world is removed or `stop` is called. */
  async run(): Promise<void> {
    const { signal } = this.#stopping
    const { topology } = this.observed
    const followers = dataSetsOf(topology).flatMap(({ areas, controlPort }) =>
      areas.map((area) => new ClientFollower(area, controlPort)),
    )
    const pollers = [
      this.#repeat(pollMs, (world) => this.#pollWan(world)),
      this.#repeat(pollMs, (world) => Promise.try(() => this.#pollEvents(world))),
      this.#repeat(pollMs, () => this.#drillFiles.read((event) => this.#keep(event))),
      ...followers.map((follower) => this.#repeat(operationsMs, (world) => follower.poll(world, this.observed))),
      ...areasOf(topology).map((area) => this.#repeat(routeMs, (world) => this.#pollRoute(world, area))),
      this.#repeat(slowPollMs, (world) => this.#pollFlows(world)),
      this.#repeat(pollMs, (world) => pollStackState(world, this.observed, this.#probe)),
      this.#repeat(slowPollMs, (world) => pollProblems(world, this.observed)),
    ]
    let absent = 0
    while (!signal.aborted && absent < maxAbsentPolls) {
      absent = this.#docker === null || (await this.#isThere(this.#docker)) ? 0 : absent + 1
      // Wake the probes only after `#isThere` has updated `busyWith`, because a health check must not run in a drill.
      if (this.#viewers > 0) this.#wake()
      await sleep(this.#viewers > 0 ? presenceMs / 2 : presenceMs, undefined, { signal }).catch(() => {})
      if (this.#viewers === 0 && this.#world !== null && !this.#mustReopen && !signal.aborted) await this.#idle()
    }
    this.#stopping.abort()
    this.#wake()
    await this.#world?.[Symbol.asyncDispose]()
    await Promise.all(pollers)
  }

  stop(): void {
    this.#stopping.abort()
    this.#idling.abort()
  }

  /** Resolves when the WAN container exits, a viewer connects, `stop` is called, or the Docker request fails or times out. */
  async #idle(): Promise<void> {
    this.#idling = new AbortController()
    const { signal } = this.#idling
    const exited = this.#docker?.getContainer(this.#wanId).wait({ abortSignal: signal })
    await Promise.race([exited?.catch(() => {}) ?? new Promise(() => {}), once(signal, 'abort')])
  }

  /**
   * Whether the world exists. A locked one counts even without containers, because `up` or `run` may be recreating it.
   */
  async #isThere(docker: Engine['docker']): Promise<boolean> {
    const { observed } = this
    try {
      const { containers } = await readInventory(docker, observed.world, observed.topology)
      this.#healthChecks ??= new HealthChecks(docker)
      observed.containers = await this.#healthChecks.correct(containers)
      await this.#openIfNeeded(docker)
      const doing = await this.#lockingCommand(docker)
      observed.busyWith = doing
      this.changed()
      this.#receivedAtMs = performance.now()
      return observed.containers.length > 0 || (doing !== null && !doing.startsWith('down'))
    } catch (error) {
      // A Docker outage does not mean that the world is gone, but give up eventually.
      this.#unreachable(error)
      return performance.now() - this.#receivedAtMs < maxDockerOutageMs
    }
  }

  /** Returns the command that has the world locked, or null if there is none or the lock cannot be read. */
  async #lockingCommand(docker: Engine['docker']): Promise<string | null> {
    try {
      const { state, holder } = await inspectWorldLock(docker, this.observed.world, this.#world)
      return state === 'held' ? holder.doing : null
    } catch {
      return null
    }
  }

  async #openIfNeeded(docker: Engine['docker']): Promise<void> {
    const wan = this.observed.containers.find((container) => container.service === 'wan')
    if (wan?.id === this.#wanId && wan.state === 'running' && !this.#mustReopen) return
    await this.#world?.[Symbol.asyncDispose]()
    this.#world = null
    this.#wanId = ''
    if (wan === undefined) {
      this.observed.unreachable = `world ${this.observed.world} has no WAN container`
      return
    }
    try {
      this.#world = await openWorldOn(docker, this.observed.world)
      // Exit if the world was recreated with different sites. The next command starts a new dashboard for them.
      if (layoutOf(this.#world.topology) !== layoutOf(this.observed.topology)) return this.stop()
      this.#wanId = wan.id
      this.#mustReopen = false
      this.observed.topology = this.#world.topology
      this.observed.unreachable = null
    } catch (error) {
      this.#unreachable(error)
    }
  }

  #unreachable(error: unknown): void {
    this.observed.unreachable = messageOf(error)
    this.changed()
  }

  /** Repeats `poll` while there are viewers and the world is connected. Errors are ignored. */
  async #repeat(everyMs: number, poll: (world: RunningWorld) => Promise<unknown>): Promise<void> {
    const { signal } = this.#stopping
    while (!signal.aborted) {
      if (this.#viewers === 0 || this.#world === null) {
        await this.#untilAwake()
        continue
      }
      await poll(this.#world).catch(() => {})
      this.changed()
      await sleep(everyMs, undefined, { signal }).catch(() => {})
    }
  }

  #receivedAtMs = performance.now()
  #awake: Promise<void> | null = null
  #untilAwake(): Promise<void> {
    this.#awake ??= new Promise((resolve) => {
      this.#wake = () => {
        this.#awake = null
        resolve()
      }
    })
    return this.#awake
  }

  /** Does not wait for the responses, so that an unreachable source does not delay the others. */
  #pollEvents(world: RunningWorld): void {
    for (const { host, port } of eventSourcesOf(world.topology))
      void this.#events.fetch(world, host, port).then((events) => events.map((event) => this.#keep(event)))
  }

  async #pollFlows(world: RunningWorld): Promise<void> {
    const current = await readServiceFlows(world)
    const { flows } = this.observed
    // A pod that was restarted has lost its counters, but its links stay in the picture.
    for (const [id, flow] of flows) flows.set(id, { ...flow, messagesPerSecond: 0 })
    for (const flow of current) flows.set(`${flow.from} -> ${flow.to}`, flow)
  }

  async #pollRoute(world: RunningWorld, area: Area): Promise<void> {
    const agent = steeringAgents(world.topology).find(({ site }) => site === area)
    if (agent !== undefined) this.observed.steering[area] = await readAgent(world, agent).catch(() => null)
  }

  async #pollWan(world: RunningWorld): Promise<void> {
    try {
      const wan = await probeWan(world)
      const { links, dormant, ledger, clockOffsetMs } = wan
      const { observed } = this
      observed.links = links
      observed.dormant = dormant
      // Ignore small changes in the offset, which are measurement noise.
      if (observed.clockOffsetMs === null || Math.abs(observed.clockOffsetMs - clockOffsetMs) > 50)
        observed.clockOffsetMs = clockOffsetMs
      observed.traffic = traffic(this.#lastBytes, wan)
      this.#lastBytes = wan
      observed.unreachable = null
      observed.ledger = ledger
      observed.hostEstimates = await readHostEstimates(world)
    } catch (error) {
      this.#mustReopen = true
      this.#unreachable(error)
    }
  }

  #keep(event: TimelineEvent): void {
    const { events } = this.observed
    const key = `${event.atNs} ${event.source} ${event.site} ${event.kind}`
    events.set(key, event)
    if (events.size <= maxEvents) return
    const [oldest] = [...events].toSorted(([, left], [, right]) => Number(BigInt(left.atNs) - BigInt(right.atNs)))
    events.delete(oldest![0])
  }
}

function traffic(before: WanObservation | null, now: WanObservation): ReadonlyMap<string, number> {
  if (before === null) return new Map()
  const seconds = Number(now.nowNs - before.nowNs) / 1e9
  return new Map(
    [...now.bytes].map(([key, bytes]) => [
      key,
      Math.max(0, ((bytes - (before.bytes.get(key) ?? bytes)) * 8) / seconds),
    ]),
  )
}

/** A key for the world's sites, containers and data sets. Their polls are set up only once, so it must not change. */
function layoutOf(topology: Topology): string {
  const { stack, areas, hosts, steering } = topology
  const dataSets = dataSetsOf(topology).map((dataSet) => [dataSet.name, dataSet.topology.regions])
  return JSON.stringify([stack, areas, hosts, steering, listServices(topology).map(targetName), dataSets])
}
