// A simulated world: its sites, links, clocks and etcd, and the containers in which the processes of all its data sets run.
import { type DataSet, dataSetsOf } from '#services/shared/reference/data-set.ts'
import { regionAt, standardLayout } from '#schema/topology/layout.ts'
import { patterns } from '#services/shared/reference/patterns/patterns.ts'
import { type Region, regionName } from '#schema/topology/sites.ts'
import { SeededRandom } from '#util/random.ts'
import { Clocks } from './clocks.ts'
import type { Coverage } from './coverage.ts'
import { runStream } from './generate-schedule.ts'
import type { Schedule } from './schedule.ts'
import { areaNames, Lane, type SharedInfrastructure } from './lane.ts'
import type { Agent } from './models/agent.ts'
import { Etcd } from './models/etcd.ts'
import { FenceDevice } from './models/fence-device.ts'
import { Provisioner } from './models/provisioner.ts'
import { Network } from './network.ts'
import { findBySite, Process } from './process.ts'
import { Timeline } from './timeline.ts'
import { type Container, containers } from './containers.ts'

/** The default regions, followed by names for larger worlds. */
const names: readonly Region[] = [
  ...standardLayout.regions,
  ...['d', 'e', 'f', 'g'].map((letter) => regionName.parse(letter)),
]
const furtherNames = ['stock', 'users', 'bills']
/** Measured in fuzz runs: a region takes 4 to 13 s to start its containers in sequence. */
const minStartMs = 800
const maxStartMs = 2600

const parts = { controller: 'controllers', postgres: 'agents', bridge: 'bridges', gate: 'gates' } as const
type Part = Lane[(typeof parts)[keyof typeof parts]][number]

export interface WorldObservers {
  readonly coverage: Coverage
  /** Null disables tracing. */
  readonly transcript: ((line: string) => void) | null
}

function dataSetsIn({ dataSetCount }: Schedule, regions: readonly Region[]): readonly DataSet[] {
  const around = (place: number): Region => regionAt(regions, place % regions.length)
  const further = furtherNames.slice(0, dataSetCount - 1).map((name, at) => [name, around(at + 1)] as const)
  return dataSetsOf({ home: around(0), 'more-data-sets': Object.fromEntries(further) })
}

export class World implements SharedInfrastructure {
  readonly timeline = new Timeline()
  /** All voting sites, by index. A witness, which has no Postgres or app, comes last. */
  readonly regions: readonly Region[]
  readonly commit: Schedule['commit']
  readonly random: SeededRandom
  readonly network: Network
  readonly clocks: Clocks
  readonly coverage: Coverage
  readonly etcd: Etcd
  readonly fence: FenceDevice
  readonly provisioner: Provisioner
  /** Whether standby regions are scaled down or stopped. */
  readonly hasReducedStandbys: boolean
  readonly members: readonly Process[]
  /** One for each data set. They share hosts, links, clocks and etcd. */
  readonly lanes: readonly Lane[]
  /** The data set that faults and operator commands target. */
  readonly lane: Lane
  readonly #transcript: WorldObservers['transcript']
  /** For each site, a token that identifies the restart in progress, or null. */
  readonly #returns: (object | null)[]
  /** Containers killed by a fault that has not been healed yet. */
  readonly #killed = new Set<`${Container} ${number}`>()

  constructor(schedule: Schedule, watch: WorldObservers) {
    const { timeline } = this
    this.#transcript = watch.transcript
    this.coverage = watch.coverage
    this.regions = (schedule.regionNames ?? names).slice(0, schedule.regionCount)
    this.commit = schedule.commit
    this.#returns = this.regions.map(() => null)
    this.random = new SeededRandom(schedule.seed, runStream)
    this.network = new Network(schedule.regionCount, areaNames.length, timeline, this.random)
    this.clocks = new Clocks(this.network.siteCount)
    for (const [site, ppm] of schedule.clockPpm.entries()) this.clocks.setRate(site, 1 + ppm / 1e6)
    for (const [site, originMs] of schedule.clockOriginMs.entries()) this.clocks.setOrigin(site, originMs)
    this.members = this.regions.map((region, site) => new Process(site, `etcd.${region}`, timeline, this.random))
    const { regions, members, network, random, clocks } = this
    this.etcd = new Etcd({
      regions,
      members,
      network,
      timeline,
      random,
      clocks,
      trace: (site, text) => this.trace(site, text),
    })
    this.fence = new FenceDevice(this.regions)
    const { standby } = patterns[schedule.pattern]
    this.hasReducedStandbys = standby !== null
    this.provisioner = new Provisioner(this, standby)
    const dataSets = dataSetsIn(schedule, schedule.hasWitness ? regions.slice(0, -1) : regions)
    this.lanes = dataSets.map((dataSet) => new Lane(this, schedule, dataSet, dataSets))
    this.lane = this.lanes[schedule.aimedAt] as Lane
  }

  boot(): void {
    for (const lane of this.lanes) lane.boot()
  }

  get now(): number {
    return this.timeline.now
  }

  trace(site: number, text: string): void {
    if (this.#transcript === null) return
    this.#transcript(`${String(this.timeline.now).padStart(7)}  ${this.regions[site] ?? '-'}  ${text}`)
  }

  get isTraced(): boolean {
    return this.#transcript !== null
  }

  // ---- containers

  /** One process per data set in the region. A witness has only controller and etcd processes. */
  processesIn(container: Container, site: number): readonly Process[] {
    if (container === 'etcd') return [this.members[site] as Process]
    return this.lanes.flatMap((lane) => findBySite<Part>(lane[parts[container]], site)?.process ?? [])
  }

  processesOf(site: number): readonly Process[] {
    return containers.flatMap((container) => this.processesIn(container, site))
  }

  agentsIn(site: number): readonly Agent[] {
    return this.lanes.flatMap((lane) => findBySite(lane.agents, site) ?? [])
  }

  kill(container: Container, site: number): void {
    this.#killed.add(`${container} ${site}`)
    this.#end(container, site)
  }

  #end(container: Container, site: number): void {
    for (const process of container === 'postgres' ? this.agentsIn(site) : this.processesIn(container, site))
      process.kill()
  }

  isClaimedByFault(container: Container, site: number): boolean {
    return (
      this.#killed.has(`${container} ${site}`) || this.processesIn(container, site).some((process) => process.isFrozen)
    )
  }

  /** Stops a container on behalf of the provisioner, optionally erasing its data. */
  deprovision(container: Container, site: number, isEmptied: boolean): void {
    this.#end(container, site)
    if (isEmptied && container === 'postgres') for (const agent of this.agentsIn(site)) agent.loseDisk()
    if (isEmptied && container === 'bridge') for (const { bridges } of this.lanes) findBySite(bridges, site)?.empty()
  }

  /** Starts or restarts a container, unless it is dormant. */
  start(container: Container, site: number): void {
    const processes = this.processesIn(container, site)
    if (processes.some((process) => process.isUp)) this.#end(container, site)
    this.#killed.delete(`${container} ${site}`)
    if (this.provisioner.isDormant(container, site)) return
    for (const process of processes) process.start()
    if (container === 'etcd') return
    for (const lane of this.lanes) {
      findBySite<Part>(lane[parts[container]], site)?.boot()
      if (container === 'gate') findBySite(lane.relays, site)?.boot()
    }
  }

  /** Cancels any restart of the region and returns one kill function per container. */
  killsOf(site: number): readonly (() => void)[] {
    this.#returns[site] = null
    const others = containers.filter(
      (container) => container !== 'postgres' && this.processesIn(container, site).length > 0,
    )
    return (['postgres', ...others] as const).map((container) => () => this.kill(container, site))
  }

  /** Starts the region's containers in sequence. */
  startRegion(site: number): void {
    const returning = {}
    this.#returns[site] = returning
    const starts = ['etcd', 'bridge', 'postgres', 'controller', 'gate'] as const
    let inMs = 0
    for (const [at, container] of starts.entries()) {
      inMs += this.random.between(minStartMs, maxStartMs)
      this.timeline.at(inMs, () => {
        if (this.#returns[site] !== returning) return
        this.start(container, site)
        if (at === starts.length - 1) this.#returns[site] = null
      })
    }
  }

  isReturning(site: number): boolean {
    return this.#returns[site] !== null
  }
}
