// Runs one schedule: start, load and faults, a survivable rest, everything healed, home again, as fresh.
import { nodesToWrite } from '#protocol/topology.ts'
import { majorityOf } from '#orchestrator/controller/core/settings.ts'
import { Coverage, type Counts } from './coverage.ts'
import type { Schedule } from './draw.ts'
import { aimed } from './faults/aim.ts'
import { cut, inject, loseRegion, order, type Heal } from './faults/inject.ts'
import type { Fault } from './faults/kinds.ts'
import { sidesOf } from './faults/sides.ts'
import type { Lane } from './lane.ts'
import type { Agent } from './models/agent.ts'
import { holdAll } from './models/kafka.ts'
import { scaleDown, scaleUp } from './operator.ts'
import { type Invariant, Violation } from './violation.ts'
import { World } from './world.ts'

export interface Outcome {
  readonly violation: { readonly invariant: Invariant; readonly atMs: number; readonly what: string } | null
  readonly simulatedMs: number
  readonly faults: number
  readonly acks: number
  readonly counts: Counts
}

/** The stated bounds, ms of simulated time. */
export const bounds = Object.freeze({
  firstEpoch: 20_000,
  /** From the last change on, while a majority of regions is healthy and connected. */
  comesBack: 30_000,
  /** From the last heal on: every replica consistent again and streaming. */
  healthy: 60_000,
  failback: 40_000,
  settle: 15_000,
})
const shortestMs = 60_000
/** How often it is looked whether what is waited for has come. */
const lookEveryMs = 20
/** Into the chaos: a fault that still waits for its phase then comes without it. */
const latestShare = 0.85
/** Two nodes that were well for so long hold the same. */
const keptUpMs = 2000
/** Long enough for a failover from what is lost, and for the fence device to have done what it was asked. */
const crashAfterMs = 8000

export function runSchedule(schedule: Schedule, transcript: ((line: string) => void) | null = null): Outcome {
  const coverage = new Coverage()
  const world = new World(schedule, { coverage, transcript })
  const run = new Run(world, schedule)
  let violation: Outcome['violation'] = null
  try {
    run.all()
    for (const { checker } of world.lanes) if (checker.violation !== null) throw checker.violation
  } catch (error) {
    if (!(error instanceof Violation)) throw error
    const { invariant, atMs, message } = error
    world.trace(-1, `VIOLATION of ${invariant}: ${message}`)
    violation = { invariant, atMs, what: message }
  }
  return {
    violation,
    simulatedMs: world.now,
    faults: run.injected,
    acks: world.lanes.reduce((sum, { checker }) => sum + checker.acks.length, 0),
    counts: coverage.counts,
  }
}

class Run {
  readonly #world: World
  readonly #schedule: Schedule
  #heals: Heal[] = []
  #isChaos = true
  #struck: number | null = null
  injected = 0

  constructor(world: World, schedule: Schedule) {
    this.#world = world
    this.#schedule = schedule
  }

  all(): void {
    const world = this.#world
    world.coverage.count('data sets', world.lanes.length === 1 ? 'one' : 'several')
    if (new Set(world.lanes.map(({ replicas }) => replicas.length)).size > 1)
      world.coverage.count('data sets', 'in some regions only')
    world.coverage.count('pattern', this.#schedule.pattern)
    world.boot()
    this.#until('comes-back', bounds.firstEpoch, 'a first epoch', ({ record }) => record?.state === 'active')
    this.#resize('standby')
    const startMs = world.now
    const { faults, chaosMs } = this.#schedule
    for (const fault of faults) world.timeline.at(fault.begin.atMs, () => this.#await(fault))
    world.timeline.at(chaosMs * latestShare, () => world.lane.runWaiting())
    world.timeline.run(startMs + chaosMs)
    this.#isChaos = false
    this.#healAll()
    this.#rest()
    for (const lane of world.lanes) this.#comeHome(lane)
    this.#resize('full')
    if (world.now < shortestMs) world.timeline.run(shortestMs)
    this.#finish()
  }

  #await(fault: Fault): void {
    const { phase, delayMs } = fault.begin
    const begin = (): void => this.#world.timeline.at(delayMs, () => this.#inject(fault))
    if (phase === null) begin()
    else this.#world.lane.when(phase, begin)
  }

  #inject(drawn: Fault): void {
    if (!this.#isChaos) return
    const world = this.#world
    const fault = aimed(world, drawn, this.#struck)
    if (fault.aim === 'primary') this.#struck = fault.site
    this.injected += 1
    world.coverage.count('fault', fault.kind)
    world.coverage.count('fault in phase', `${fault.kind} while ${world.lane.phase()}`)
    world.trace(fault.site, `FAULT ${fault.kind} for ${fault.forMs} ms${world.isTraced ? ` ${describe(fault)}` : ''}`)
    const heal = inject(world, fault)
    this.#heals.push(heal)
    world.timeline.at(fault.forMs, () => this.#heal(heal, fault))
  }

  #heal(heal: Heal, fault: Fault): void {
    if (!this.#heals.includes(heal)) return
    this.#heals = this.#heals.filter((each) => each !== heal)
    this.#world.trace(fault.site, `HEALED ${fault.kind}`)
    heal()
  }

  #healAll(): void {
    const heals = this.#heals
    this.#heals = []
    this.#world.trace(-1, 'ALL HEALED')
    for (const heal of heals) heal()
    this.#world.fence.broken = null
    this.#world.etcd.losesAnswers = 0
    // A process may have been killed by one fault and its restart have belonged to another.
    for (const site of this.#world.regions.keys()) this.#revive(site)
  }

  #revive(site: number): void {
    const world = this.#world
    for (const process of world.processesOf(site)) process.thaw()
    if (world.isReturning(site)) return
    for (const container of ['controller', 'postgres', 'gate', 'bridge', 'etcd'] as const)
      if (world.processesIn(container, site).some((each) => !each.isUp)) world.start(container, site)
  }

  /** Until it holds for all data sets at once. */
  #until(invariant: Invariant, withinMs: number, what: string, condition: (lane: Lane) => boolean): void {
    const { timeline, lanes } = this.#world
    let lookMs = timeline.now
    timeline.run(timeline.now + withinMs, () => {
      if (timeline.now < lookMs) return false
      lookMs = timeline.now + lookEveryMs
      return lanes.every(condition)
    })
    const failing = lanes.find((lane) => !condition(lane))
    if (failing !== undefined)
      throw new Violation(
        invariant,
        timeline.now,
        `expected ${what} within ${withinMs} ms, saw ${this.#state(failing)}`,
      )
  }

  #state({ name, record, controllers, agents, gates }: Lane): string {
    const held = controllers.map((each) => `${each.region} ${each.phase}`).join(', ')
    const nodes = agents.map((each) => {
      const { state, promised, streaming, following, consistent } = each.status()
      return `${each.region} ${state} ${promised}${streaming ? ` streaming from ${following}` : ''}${consistent ? '' : ' incomplete'}`
    })
    const ahead = agents.filter((each) => !each.isConsistent).map((each) => each.region)
    const draining = gates.filter((each) => each.isDraining).map((each) => each.region)
    const ends = agents.map((each) => each.postgres.flushedLsn).join(' ')
    const rest = `; WAL to ${ends}; not consistent: ${ahead.join(', ')}; draining: ${draining.join(', ')}; fenced: ${this.#world.fence.fenced.join(', ')}`
    const alone = record?.alone == null ? '' : ` alone ${record.alone}`
    return `${name} in epoch ${record?.epoch} ${record?.state} primary ${record?.primary}${alone}; controllers: ${held}; nodes: ${nodes.join(', ')}${rest}`
  }

  /** A minority stays lost: writes come back without it. */
  #rest(): void {
    const world = this.#world
    const { rest, restCrash } = this.#schedule
    // Those that were just mended must be consistent before others may go: else what is left is no majority of consistent nodes.
    for (const lane of world.lanes) this.#acceptLossAgain(lane)
    if (rest.length > 0 || restCrash) this.#becomesHealthy()
    this.#resize('standby')
    if (world.lanes.some((lane) => lane.isPair)) {
      // Of two nodes one is no minority while it is behind, which is noticed a little later.
      this.#becomesHealthy()
      world.timeline.run(world.now + keptUpMs)
      this.#becomesHealthy()
    }
    const isPairCut = world.lane.isPair && rest.length === 0
    const [one = 0, other = 0] = world.lane.agents.map(({ process }) => process.site)
    // Both ways, or one.
    const sides = ([sidesOf.pair(one, other), [[one, other]], [[other, one]]] as const)[this.#schedule.seed % 3] ?? []
    const heals = isPairCut ? [cut(world, sides, null)] : rest.map((site) => loseRegion(world, site))
    if (rest.length > 0) world.trace(-1, `REST: ${rest.map((site) => world.regions[site]).join(', ')} lost`)
    if (restCrash) this.#crashPrimary()
    const sinceMs = world.now
    // A minority of the world may be most of a data set that some regions only hold.
    const lacksNodes = ({ agents, replicas }: Lane): boolean =>
      agents.filter(({ process }) => !rest.includes(process.site)).length <
      nodesToWrite({ regions: replicas, commit: world.commit })
    const isBack = ({ checker }: Lane): boolean => checker.acks.slice(-20).some((ack) => ack.sentMs > sinceMs)
    if (world.regions.length - rest.length >= majorityOf(world.regions.length))
      this.#until('comes-back', bounds.comesBack, 'an acked write', (lane) => lacksNodes(lane) || isBack(lane))
    for (const heal of heals) heal()
  }

  /** A crash of Postgres costs no node: the minority that is lost stays one, if the others are consistent by then. */
  #crashPrimary(): void {
    const { lane, timeline } = this.#world
    const { agents } = lane
    const able = (): readonly Agent[] =>
      agents.filter(
        (each) => each.process.isAtWork && each.isConsistent && (each.isStreaming || each.status().epochCommitted),
      )
    const needed = lane.isPair || lane.archive !== null ? 1 : majorityOf(agents.length)
    const isSurvivable = (): boolean => able().length >= needed && able().some((each) => each.isPrimary)
    timeline.run(this.#world.now + crashAfterMs)
    timeline.run(this.#world.now + bounds.comesBack, isSurvivable)
    if (isSurvivable())
      able()
        .find((each) => each.isPrimary)
        ?.crashPostgres()
  }

  /** What an operator does before a gate that refuses. */
  #acceptLossAgain(lane: Lane): void {
    const world = this.#world
    const ask = (): void => {
      const fencing = lane.controllers.find((each) => each.process.isAtWork && each.state.move?.phase === 'fencing')
      const isRefused = fencing?.state.move?.phase === 'fencing' && fencing.state.move.refused
      if (fencing !== undefined && isRefused)
        order(world, fencing.process.site, { kind: 'failover', to: null, acceptDataLoss: true }, lane)
      world.timeline.at(1000, ask)
    }
    world.timeline.at(1000, ask)
  }

  #isHealthy({ record, agents, controllers, gates, isPair, archive }: Lane): boolean {
    const { etcd, fence, regions, provisioner } = this.#world
    if (record?.state !== 'active' || record.primary === null || !etcd.isWhole) return false
    if (controllers.some((each) => each.state.move !== null)) return false
    if (!provisioner.isIdle || archive?.isEverywhere(record.epoch) === false) return false
    if (isPair && (record.alone !== null || etcd.leader !== regions.at(-1))) return false
    const held = controllers.filter(
      (each) => each.phase === 'steered' && each.state.hold?.promotion.fence.claim.epoch === record.epoch,
    )
    if (held.length !== 1 || fence.fenced.length > 0 || gates.some((each) => each.process.isUp && each.isDraining))
      return false
    return agents.every((each) => {
      if (each.region !== record.primary && provisioner.isDormant('postgres', each.process.site)) return true
      const status = each.status()
      if (!each.isConsistent || status.promised !== record.epoch) return false
      return each.region === record.primary
        ? each.isPrimary && status.epochCommitted
        : status.following === record.primary
    })
  }

  #becomesHealthy(): void {
    this.#until('as-fresh', bounds.healthy, 'a healthy world', (lane) => this.#isHealthy(lane))
  }

  /** Of all regions but the primary, in a healthy world. What a dormant region lacks is judged once it runs. */
  #resize(size: 'full' | 'standby'): void {
    const world = this.#world
    if (!world.hasSizes) return
    this.#becomesHealthy()
    if (size === 'standby') scaleDown(world, 0)
    else for (const site of world.regions.keys()) scaleUp(world, site)
    world.timeline.run(world.now + lookEveryMs)
    this.#becomesHealthy()
  }

  #comeHome(lane: Lane): void {
    const world = this.#world
    const { home } = lane
    const to = world.regions.indexOf(home)
    const startMs = world.now
    for (;;) {
      this.#becomesHealthy()
      if (lane.record?.primary === home) return
      if (world.now - startMs > bounds.healthy + bounds.failback)
        throw new Violation('as-fresh', world.now, `expected the role to be back in ${home}, saw ${this.#state(lane)}`)
      scaleUp(world, to, () => order(world, to, { kind: 'switchover', to }, lane))
      const before = lane.record?.epoch
      world.timeline.run(world.now + 8000, () => lane.record?.epoch !== before && this.#isHealthy(lane))
    }
  }

  /** Clients rest, and everything must be alike everywhere. */
  #finish(): void {
    const { lanes } = this.#world
    for (const { areas } of lanes) for (const area of areas) area.isWriting = false
    this.#until('as-fresh', bounds.settle, 'no write under way and the same WAL everywhere', (lane) =>
      this.#isSettled(lane),
    )
    const kept = new Map(lanes.map((lane) => [lane, this.#keptOrders(lane)]))
    this.#until('events', bounds.settle, 'every event in every Kafka', (lane) =>
      holdAll(
        lane.bridges.map(({ kafka }) => kafka),
        kept.get(lane) ?? [],
      ),
    )
  }

  /** The latest first: their events are the ones that are still on their way. @throws Violation if an acked one is gone */
  #keptOrders({ agents, checker }: Lane): readonly string[] {
    const rows = agents.find((each) => each.isPrimary)?.postgres.rows
    for (const ack of checker.acks)
      if (rows?.has(ack.key) !== true && !checker.lost.has(ack.key))
        throw new Violation(
          'no-loss',
          this.#world.now,
          `order ${ack.key}, acked at ${ack.ackedMs} under epoch ${ack.epoch}, is gone`,
        )
    return [...(rows?.keys() ?? [])].toReversed()
  }

  #isSettled(lane: Lane): boolean {
    const ends = lane.agents.map((each) => each.postgres.flushedLsn)
    return this.#isHealthy(lane) && ends.every((end) => end === ends[0])
  }
}

function describe({ begin, other, group, linkClass, trouble, amountMs, variant }: Fault): string {
  return JSON.stringify({ phase: begin.phase, other, group, linkClass, trouble, amountMs, variant })
}
