// A simulated world: its sites, links, clocks and etcd, and the containers in which the processes of all its data sets run.
import { type DataSet, dataSetsOf } from '#protocol/data-set.ts'
import { regionAt, standardLayout } from '#protocol/layout.ts'
import { patterns } from '#protocol/patterns/patterns.ts'
import { type Region, regionName } from '#protocol/sites.ts'
import { Chance } from '#runtime/chance.ts'
import { Clocks } from './clocks.ts'
import type { Coverage } from './coverage.ts'
import { runStream, type Schedule } from './draw.ts'
import { areaNames, type Ground, Lane } from './lane.ts'
import type { Agent } from './models/agent.ts'
import { Etcd } from './models/etcd.ts'
import { FenceDevice } from './models/fence-device.ts'
import { Provisioner } from './models/provisioner.ts'
import { Network } from './network.ts'
import { inSite, Process } from './process.ts'
import { Timeline } from './timeline.ts'

/** The usual ones first; the cores are told which there are. */
const names: readonly Region[] = [
  ...standardLayout.regions,
  ...['d', 'e', 'f', 'g'].map((letter) => regionName.parse(letter)),
]
const furtherNames = ['stock', 'users', 'bills']
/** Seen by fuzz: a region that returns needs 4 to 13 s for its containers, one after another. */
const shortestStartMs = 800
const longestStartMs = 2600

const containers = ['etcd', 'controller', 'postgres', 'bridge', 'gate'] as const
export type Container = (typeof containers)[number]
const parts = { controller: 'controllers', postgres: 'agents', bridge: 'bridges', gate: 'gates' } as const
type Part = Lane[(typeof parts)[keyof typeof parts]][number]

export interface Watch {
  readonly coverage: Coverage
  /** Null: nobody reads. */
  readonly transcript: ((line: string) => void) | null
}

function dataSetsIn({ dataSetCount, replicaCount }: Schedule, regions: readonly Region[]): readonly DataSet[] {
  const around = (place: number): Region => regionAt(regions, place % regions.length)
  const ofFurther = <Value>(valueAt: (place: number) => Value): Record<string, Value> =>
    Object.fromEntries(furtherNames.slice(0, dataSetCount - 1).map((name, at) => [name, valueAt(at + 1)]))
  const length = replicaCount ?? regions.length
  const replicas = ofFurther((place) => Array.from({ length }, (_, at) => around(place + at)))
  return dataSetsOf({ regions, home: around(0), 'more-data-sets': ofFurther(around), replicas })
}

export class World implements Ground {
  readonly timeline = new Timeline()
  /** All that vote, by site; a witness, which has no Postgres and no app, is the last one. */
  readonly regions: readonly Region[]
  readonly commit: Schedule['commit']
  readonly chance: Chance
  readonly network: Network
  readonly clocks: Clocks
  readonly coverage: Coverage
  readonly etcd: Etcd
  readonly fence: FenceDevice
  readonly provisioner: Provisioner
  /** Its standbys are small or stopped. */
  readonly hasSizes: boolean
  readonly members: readonly Process[]
  /** One for each data set. They share hosts, links, clocks and etcd. */
  readonly lanes: readonly Lane[]
  /** The one at whose roles and phases faults are aimed, and to which orders go. */
  readonly lane: Lane
  readonly #transcript: Watch['transcript']
  /** What is starting region by region; null: nothing. */
  readonly #returns: (object | null)[]
  /** Containers that a fault has killed, until its heal. */
  readonly #killed = new Set<`${Container} ${number}`>()

  constructor(schedule: Schedule, watch: Watch) {
    const { timeline } = this
    this.#transcript = watch.transcript
    this.coverage = watch.coverage
    this.regions = names.slice(0, schedule.regionCount)
    this.commit = schedule.commit
    this.#returns = this.regions.map(() => null)
    this.chance = new Chance(schedule.seed, runStream)
    this.network = new Network(schedule.regionCount, areaNames.length, timeline, this.chance)
    this.clocks = new Clocks(this.network.siteCount)
    for (const [site, ppm] of schedule.clockPpm.entries()) this.clocks.setRate(site, 1 + ppm / 1e6)
    for (const [site, originMs] of schedule.clockOriginMs.entries()) this.clocks.setOrigin(site, originMs)
    this.members = this.regions.map((region, site) => new Process(site, `etcd.${region}`, timeline, this.chance))
    const { regions, members, network, chance, clocks } = this
    this.etcd = new Etcd({
      regions,
      members,
      network,
      timeline,
      chance,
      clocks,
      trace: (site, text) => this.trace(site, text),
    })
    this.fence = new FenceDevice(this.regions)
    const { standby } = patterns[schedule.pattern]
    this.hasSizes = standby !== null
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

  /** What runs in one container: a process for each data set that the region holds. None in a witness, but for its controller and etcd. */
  processesIn(container: Container, site: number): readonly Process[] {
    if (container === 'etcd') return [this.members[site] as Process]
    return this.lanes.flatMap((lane) => inSite<Part>(lane[parts[container]], site)?.process ?? [])
  }

  processesOf(site: number): readonly Process[] {
    return containers.flatMap((container) => this.processesIn(container, site))
  }

  agentsIn(site: number): readonly Agent[] {
    return this.lanes.flatMap((lane) => inSite(lane.agents, site) ?? [])
  }

  kill(container: Container, site: number): void {
    this.#killed.add(`${container} ${site}`)
    this.#end(container, site)
  }

  #end(container: Container, site: number): void {
    for (const each of container === 'postgres' ? this.agentsIn(site) : this.processesIn(container, site)) each.kill()
  }

  isHeld(container: Container, site: number): boolean {
    return this.#killed.has(`${container} ${site}`) || this.processesIn(container, site).some((each) => each.isFrozen)
  }

  /** By the provisioner, which may start it again. */
  putToRest(container: Container, site: number, isEmptied: boolean): void {
    this.#end(container, site)
    if (isEmptied && container === 'postgres') for (const agent of this.agentsIn(site)) agent.loseDisk()
    if (isEmptied && container === 'bridge') for (const { bridges } of this.lanes) inSite(bridges, site)?.empty()
  }

  /** One that runs is restarted; one that is dormant stays down. */
  start(container: Container, site: number): void {
    const processes = this.processesIn(container, site)
    if (processes.some((each) => each.isUp)) this.#end(container, site)
    this.#killed.delete(`${container} ${site}`)
    if (this.provisioner.isDormant(container, site)) return
    for (const each of processes) each.start()
    if (container === 'etcd') return
    for (const lane of this.lanes) {
      inSite<Part>(lane[parts[container]], site)?.boot()
      if (container === 'gate') inSite(lane.relays, site)?.boot()
    }
  }

  /** How each container of the region ends; what was to be started there stays down. */
  killsOf(site: number): readonly (() => void)[] {
    this.#returns[site] = null
    const others = containers.filter((each) => each !== 'postgres' && this.processesIn(each, site).length > 0)
    return (['postgres', ...others] as const).map((each) => () => this.kill(each, site))
  }

  /** One after another, each when the one before it listens. */
  startRegion(site: number): void {
    const returning = {}
    this.#returns[site] = returning
    const starts = ['etcd', 'bridge', 'postgres', 'controller', 'gate'] as const
    let inMs = 0
    for (const [at, container] of starts.entries()) {
      inMs += this.chance.between(shortestStartMs, longestStartMs)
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
