// One data set of a simulated world: the production cores, the models around them, its clients and its invariant checker.
import type { MoveReply } from '#services/shared/reference/controller.ts'
import { dataSetSettings } from '#orchestrator/controller/core/settings.ts'
import type { AgentStatus } from '#services/shared/reference/agent.ts'
import type { DataSet } from '#services/shared/reference/data-set.ts'
import type { EpochRecord } from '#services/shared/reference/epoch.ts'
import { areasOf, mapSites, regionAt, standardLayout } from '#schema/topology/layout.ts'
import { isCold } from '#services/shared/reference/patterns/patterns.ts'
import type { Region } from '#schema/topology/sites.ts'
import { isPair } from '#services/shared/reference/topology.ts'
import { areasUsing } from '#services/shared/reference/users.ts'
import type { SeededRandom } from '#util/random.ts'
import type { Clocks } from './clocks.ts'
import type { Coverage } from './coverage.ts'
import type { Schedule } from './schedule.ts'
import { InvariantChecker } from './invariants.ts'
import { Agent } from './models/agent.ts'
import { Archive } from './models/archive.ts'
import { Area } from './models/area.ts'
import { Bridge } from './models/bridge.ts'
import { Controller } from './models/controller.ts'
import type { DataSetKeys, Etcd } from './models/etcd.ts'
import type { FenceDevice } from './models/fence-device.ts'
import { Gate } from './models/gate.ts'
import type { Provisioner } from './models/provisioner.ts'
import { Relay } from './models/relay.ts'
import type { Network } from './network.ts'
import type { WorldPhase } from './phases.ts'
import { findBySite } from './process.ts'
import type { Timeline } from './timeline.ts'

export const areaNames = areasOf(standardLayout)

export interface SharedInfrastructure {
  readonly regions: readonly Region[]
  readonly timeline: Timeline
  readonly random: SeededRandom
  readonly network: Network
  readonly clocks: Clocks
  readonly coverage: Coverage
  readonly etcd: Etcd
  readonly fence: FenceDevice
  readonly provisioner: Provisioner
  readonly lanes: readonly Lane[]
  trace(site: number, text: string): void
}

function maxHeartbeatDelayMs({ faults }: Schedule): number {
  const late = faults.map(({ kind, trouble, amountMs }) =>
    kind === 'link-degrade' ? trouble.delayMs + trouble.jitterMs : kind.startsWith('cpu-starvation') ? amountMs : 0,
  )
  return Math.max(0, ...late)
}

export class Lane {
  readonly name: string
  readonly home: Region
  readonly replicas: readonly Region[]
  readonly isPair: boolean
  readonly checker: InvariantChecker
  /** Null if the world has no backups. */
  readonly archive: Archive | null
  readonly controllers: readonly Controller[]
  /** Agents, gates, relays and bridges each have one entry per replica, in the order of `replicas`. */
  readonly agents: readonly Agent[]
  readonly gates: readonly Gate[]
  readonly relays: readonly Relay[]
  readonly bridges: readonly Bridge[]
  readonly areas: readonly Area[]
  readonly answers: MoveReply[] = []
  #waiting: { readonly phase: WorldPhase; readonly run: () => void }[] = []
  readonly #infrastructure: SharedInfrastructure
  readonly #keys: DataSetKeys
  #seq = 0

  constructor(infrastructure: SharedInfrastructure, schedule: Schedule, dataSet: DataSet, all: readonly DataSet[]) {
    const { regions, timeline, random, network, clocks, coverage, etcd, fence, provisioner } = infrastructure
    const replicas = schedule.hasWitness ? regions.slice(0, -1) : regions
    const { pattern } = schedule
    this.#infrastructure = infrastructure
    this.replicas = replicas
    this.isPair = isPair(replicas, schedule.commit)
    this.name = dataSet.name
    this.home = dataSet.home
    this.checker = new InvariantChecker(
      schedule.commit,
      schedule.maxLossMs,
      maxHeartbeatDelayMs(schedule),
      () => timeline.now,
    )
    this.#keys = etcd.addKeys(this.checker)
    const prefix = all.length === 1 ? '' : `[${dataSet.name}] `
    const shared = {
      regions: replicas,
      network,
      timeline,
      random,
      clocks,
      coverage,
      checker: this.checker,
      dataSet: dataSet.name,
      commit: schedule.commit,
      walKept: schedule.walKept,
      trace: (site: number, text: string) => infrastructure.trace(site, prefix + text),
      controllers: () => this.controllers,
      agents: () => this.agents,
      gates: () => this.gates,
      bridges: () => this.bridges,
    }
    this.archive = isCold(pattern) || schedule.disaster === 'lost-disks' ? new Archive(shared) : null
    const perRegion = <Value>(make: (site: number, region: Region) => Value): readonly Value[] =>
      replicas.map((region) => make(regions.indexOf(region), region))
    this.bridges = perRegion((site, region) => new Bridge({ ...shared, site, region }))
    this.agents = perRegion(
      (site, region) =>
        new Agent({
          ...shared,
          region,
          site,
          archive: this.archive,
          nodeOf: (other) => this.agents[replicas.indexOf(other)] as Agent,
          sendHeartbeat: (status, lateMs) => this.#sendAgentHeartbeat(site, status, lateMs),
        }),
    )
    this.gates = perRegion(
      (site, region) =>
        new Gate({
          ...shared,
          region,
          site,
          agent: findBySite(this.agents, site) as Agent,
          ready: () => this.#notifyAreas(region),
        }),
    )
    this.relays = perRegion((site, region) => {
      const gate = findBySite(this.gates, site) as Gate
      return new Relay({
        ...shared,
        region,
        process: gate.process,
        agent: findBySite(this.agents, site) as Agent,
        permittedEpoch: () => gate.permittedEpoch,
      })
    })
    const areas = mapSites(areaNames, (name) => regionAt(regions, areaNames.indexOf(name) % regions.length))
    const layout = { regions, areas, witness: null, pattern }
    const settings = {
      ...dataSetSettings(dataSet, all),
      regions: replicas,
      commit: schedule.commit,
      electorate: regions,
      pattern,
      maxLossMs: schedule.maxLossMs,
      acceptDataLoss: schedule.acceptDataLoss,
    }
    this.controllers = regions.map(
      (_, site) =>
        new Controller({
          ...shared,
          settings,
          site,
          tickMs: schedule.tickMs,
          etcd,
          keys: this.#keys,
          fence,
          provisioner,
          colocatedGates: (gate) => this.#colocatedGates(gate),
          phaseChanged: () => this.#phaseChanged(),
          answered: (reply) => this.answers.push(reply),
        }),
    )
    this.areas = areasUsing(
      layout,
      this.home,
      all.map(({ home }) => home),
    ).map(
      (name) =>
        new Area({
          ...shared,
          home: this.home,
          name,
          site: schedule.regionCount + areaNames.indexOf(name),
          writeEveryMs: schedule.writeEveryMs,
        }),
    )
  }

  boot(): void {
    for (const site of this.controllers.keys()) {
      findBySite(this.agents, site)?.boot()
      this.controllers[site]?.boot()
      findBySite(this.bridges, site)?.boot()
      findBySite(this.gates, site)?.boot()
      findBySite(this.relays, site)?.boot()
    }
    for (const area of this.areas) area.boot()
    this.archive?.boot()
  }

  get record(): EpochRecord | null {
    return this.#keys.record
  }

  // ---- messages between components

  #sendAgentHeartbeat(site: number, status: AgentStatus, lateMs: number): void {
    const input = { kind: 'agent-heartbeat', region: status.region, status, lateMs } as const
    this.#seq += 1
    const seq = this.#seq
    for (const controller of this.controllers)
      this.#infrastructure.network.datagram(site, controller.process.site, 'replication', () =>
        controller.process.deliver(() => controller.receive(seq, input)),
      )
  }

  #colocatedGates({ process }: Gate): readonly Gate[] {
    return this.#infrastructure.lanes.flatMap((lane) =>
      lane === this ? [] : (findBySite(lane.gates, process.site) ?? []),
    )
  }

  #notifyAreas(region: Region): void {
    const site = this.#infrastructure.regions.indexOf(region)
    for (const area of this.areas)
      this.#infrastructure.network.message(
        site,
        area.process.site,
        'app',
        () => area.process.deliver(() => area.receive(region)),
        1000,
      )
  }

  // ---- phases

  phase(): WorldPhase {
    const moving = this.controllers.map((controller) =>
      controller.process.isUp ? controller.state.move?.phase : undefined,
    )
    for (const phase of ['claiming', 'preparing', 'draining', 'aborting', 'fencing', 'promoting'] as const)
      if (moving.includes(phase)) return phase
    const live = this.controllers.filter((controller) => controller.process.isUp)
    if (live.some((controller) => controller.phase === 'holding')) return 'holding'
    if (live.some((controller) => controller.phase === 'suspecting')) return 'suspecting'
    if (this.agents.some((agent) => agent.isRebuilding)) return 'rebuilding'
    return live.some((controller) => controller.phase === 'steered') ? 'steady' : 'leaderless'
  }

  /** Runs once the control plane enters the phase. */
  when(phase: WorldPhase, run: () => void): void {
    if (this.phase() === phase) this.#infrastructure.timeline.at(0, run)
    else this.#waiting.push({ phase, run })
  }

  #phaseChanged(): void {
    if (this.#waiting.length === 0) return
    const phase = this.phase()
    const due = this.#waiting.filter((waiter) => waiter.phase === phase)
    this.#waiting = this.#waiting.filter((waiter) => waiter.phase !== phase)
    for (const waiter of due) this.#infrastructure.timeline.at(0, waiter.run)
  }

  /** Runs all callbacks that are still waiting for a phase. */
  runWaiting(): void {
    const due = this.#waiting
    this.#waiting = []
    for (const waiter of due) this.#infrastructure.timeline.at(0, waiter.run)
  }
}
