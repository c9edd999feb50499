// Runs one schedule: start, inject faults under load, lose a minority, heal, fail back, and verify the final state.
import { writeQuorumSize } from '#services/shared/reference/topology.ts'
import { majorityOf } from '#orchestrator/controller/core/settings.ts'
import { Coverage, type CoverageCounts } from './coverage.ts'
import { isCold } from '#services/shared/reference/patterns/patterns.ts'
import { breakApps, loseDisks } from './disasters.ts'
import type { Schedule } from './schedule.ts'
import { retargetFault } from './faults/target.ts'
import { cutLinks, inject, loseRegion, sendOperatorCommand, type Heal } from './faults/inject.ts'
import type { Fault } from './faults/kinds.ts'
import { partitionLinks } from './faults/sides.ts'
import type { Lane } from './lane.ts'
import type { Agent } from './models/agent.ts'
import { containAllEvents } from './models/kafka.ts'
import { scaleDown, scaleUp } from './operator.ts'
import { obstacles, runPlannedMove } from './planned-move.ts'
import { type Invariant, Violation } from './violation.ts'
import { World } from './world.ts'

export interface ScheduleOutcome {
  readonly violation: { readonly invariant: Invariant; readonly atMs: number; readonly what: string } | null
  readonly simulatedMs: number
  readonly faults: number
  readonly acks: number
  readonly counts: CoverageCounts
}

/** Documented liveness bounds, in ms of simulated time. */
export const livenessBounds = Object.freeze({
  firstEpoch: 20_000,
  /** From the last fault until a write is acked, while a majority of regions is healthy and connected. */
  comesBack: 30_000,
  /** From the last heal until every replica is consistent and streaming. */
  healthy: 60_000,
  failback: 40_000,
  settle: 15_000,
})
const minRunMs = 60_000
const pollIntervalMs = 20
/** After this fraction of the fault period, faults that are still waiting for a phase start anyway. */
const phaseWaitRatio = 0.85
/** Both nodes of a pair are in sync after being healthy for this long. */
const inSyncAfterMs = 2000
/** Long enough for fencing and a failover to complete. */
const crashAfterMs = 8000

export function runSchedule(schedule: Schedule, transcript: ((line: string) => void) | null = null): ScheduleOutcome {
  const coverage = new Coverage()
  const world = new World(schedule, { coverage, transcript })
  const run = new Run(world, schedule)
  let violation: ScheduleOutcome['violation'] = null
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
  #lastTarget: number | null = null
  injected = 0

  constructor(world: World, schedule: Schedule) {
    this.#world = world
    this.#schedule = schedule
  }

  all(): void {
    const world = this.#world
    world.coverage.count('data sets', world.lanes.length === 1 ? 'one' : 'several')
    world.coverage.count('pattern', this.#schedule.pattern)
    world.boot()
    this.#until('comes-back', livenessBounds.firstEpoch, 'a first epoch', ({ record }) => record?.state === 'active')
    this.#resize('standby')
    const startMs = world.now
    const { faults, chaosMs } = this.#schedule
    for (const fault of faults) world.timeline.at(fault.begin.atMs, () => this.#await(fault))
    world.timeline.at(chaosMs * phaseWaitRatio, () => world.lane.runWaiting())
    world.timeline.run(startMs + chaosMs)
    this.#isChaos = false
    this.#healAll()
    this.#loseMinority()
    this.#runDisaster()
    for (const lane of world.lanes) this.#failBack(lane)
    this.#resize('full')
    this.#movePlanned()
    if (world.now < minRunMs) world.timeline.run(minRunMs)
    this.#finish()
  }

  #await(fault: Fault): void {
    const { phase, delayMs } = fault.begin
    const begin = (): void => this.#world.timeline.at(delayMs, () => this.#inject(fault))
    if (phase === null) begin()
    else this.#world.lane.when(phase, begin)
  }

  #inject(scheduled: Fault): void {
    if (!this.#isChaos) return
    const world = this.#world
    const fault = retargetFault(world, scheduled, this.#lastTarget)
    if (fault.aim === 'primary') this.#lastTarget = fault.site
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
    this.#heals = this.#heals.filter((other) => other !== heal)
    this.#world.trace(fault.site, `HEALED ${fault.kind}`)
    heal()
  }

  #healAll(): void {
    const heals = this.#heals
    this.#heals = []
    this.#world.trace(-1, 'ALL HEALED')
    for (const heal of heals) heal()
    this.#world.fence.broken = null
    this.#world.etcd.responsesToDrop = 0
    // Overlapping faults can leave a process down after all of them are healed.
    for (const site of this.#world.regions.keys()) this.#revive(site)
  }

  #revive(site: number): void {
    const world = this.#world
    for (const process of world.processesOf(site)) process.thaw()
    if (world.isReturning(site)) return
    for (const container of ['controller', 'postgres', 'gate', 'bridge', 'etcd'] as const)
      if (world.processesIn(container, site).some((process) => !process.isUp)) world.start(container, site)
  }

  /** Runs until the condition is true for all data sets at once. @throws Violation on timeout */
  #until(invariant: Invariant, withinMs: number, description: string, condition: (lane: Lane) => boolean): void {
    const { timeline, lanes } = this.#world
    let nextPollMs = timeline.now
    timeline.run(timeline.now + withinMs, () => {
      if (timeline.now < nextPollMs) return false
      nextPollMs = timeline.now + pollIntervalMs
      return lanes.every(condition)
    })
    const failing = lanes.find((lane) => !condition(lane))
    if (failing !== undefined)
      throw new Violation(
        invariant,
        timeline.now,
        `timed out after ${withinMs} ms waiting for ${description}: ${this.#describeState(failing)}`,
      )
  }

  #describeState({ name, record, controllers, agents, gates }: Lane): string {
    const held = controllers.map((controller) => `${controller.region} ${controller.phase}`).join(', ')
    const nodes = agents.map((agent) => {
      const { state, promised, streaming, following, consistent } = agent.status()
      return `${agent.region} ${state} ${promised}${streaming ? ` streaming from ${following}` : ''}${consistent ? '' : ' incomplete'}`
    })
    const ahead = agents.filter((agent) => !agent.isConsistent).map((agent) => agent.region)
    const draining = gates.filter((gate) => gate.isDraining).map((gate) => gate.region)
    const ends = agents.map((agent) => agent.postgres.flushedLsn).join(' ')
    const rest = `; WAL to ${ends}; not consistent: ${ahead.join(', ')}; draining: ${draining.join(', ')}; fenced: ${this.#world.fence.fenced.join(', ')}`
    const alone = record?.alone == null ? '' : ` alone ${record.alone}`
    return `${name} in epoch ${record?.epoch} ${record?.state} primary ${record?.primary}${alone}; controllers: ${held}; nodes: ${nodes.join(', ')}${rest}`
  }

  /** Takes a minority of regions down and checks that writes recover without them. */
  #loseMinority(): void {
    const world = this.#world
    const { rest, restCrash } = this.#schedule
    // Wait for the healed nodes to become consistent, or the remaining ones might not form a majority.
    for (const lane of world.lanes) this.#acceptLossAgain(lane)
    if (rest.length > 0 || restCrash) this.#awaitHealthy()
    this.#resize('standby')
    if (world.lanes.some((lane) => lane.isPair)) {
      // A pair cannot lose a node while its standby is behind, and that lag takes a moment to detect.
      this.#awaitHealthy()
      world.timeline.run(world.now + inSyncAfterMs)
      this.#awaitHealthy()
    }
    const isPairCut = world.lane.isPair && rest.length === 0
    const [one = 0, other = 0] = world.lane.agents.map(({ process }) => process.site)
    // Cut the link in both directions or in one.
    const sides =
      ([partitionLinks.pair(one, other), [[one, other]], [[other, one]]] as const)[this.#schedule.seed % 3] ?? []
    const heals = isPairCut ? [cutLinks(world, sides, null)] : rest.map((site) => loseRegion(world, site))
    if (rest.length > 0) world.trace(-1, `REST: ${rest.map((site) => world.regions[site]).join(', ')} lost`)
    if (restCrash) this.#crashPrimary()
    const sinceMs = world.now
    // With a witness, a majority of the voters can lack a majority of the Postgres nodes.
    const lacksNodes = ({ agents, replicas }: Lane): boolean =>
      agents.filter(({ process }) => !rest.includes(process.site)).length <
      writeQuorumSize({ regions: replicas, commit: world.commit })
    const isBack = ({ checker }: Lane): boolean => checker.acks.slice(-20).some((ack) => ack.sentMs > sinceMs)
    if (world.regions.length - rest.length >= majorityOf(world.regions.length))
      this.#until('comes-back', livenessBounds.comesBack, 'an acked write', (lane) => lacksNodes(lane) || isBack(lane))
    for (const heal of heals) heal()
  }

  #runDisaster(): void {
    const { disaster } = this.#schedule
    if (disaster === undefined) return
    this.#awaitHealthy()
    this.#world.trace(-1, `DISASTER ${disaster}`)
    const run = disaster === 'lost-disks' ? loseDisks : breakApps
    run(this.#world, (...wait) => this.#until('comes-back', ...wait))
  }

  /** Crashes the primary's Postgres once enough nodes are consistent. It keeps its data, so a majority remains. */
  #crashPrimary(): void {
    const { lane, timeline } = this.#world
    const { agents } = lane
    const able = (): readonly Agent[] =>
      agents.filter(
        (agent) =>
          agent.process.isRunning && agent.isConsistent && (agent.isStreaming || agent.status().epochCommitted),
      )
    const needed = lane.isPair || isCold(this.#schedule.pattern) ? 1 : majorityOf(agents.length)
    const isSurvivable = (): boolean => able().length >= needed && able().some((agent) => agent.isPrimary)
    timeline.run(this.#world.now + crashAfterMs)
    timeline.run(this.#world.now + livenessBounds.comesBack, isSurvivable)
    if (isSurvivable())
      able()
        .find((agent) => agent.isPrimary)
        ?.crashPostgres()
  }

  /** Simulates an operator who accepts data loss whenever a failover is refused. */
  #acceptLossAgain(lane: Lane): void {
    const world = this.#world
    const poll = (): void => {
      const fencing = lane.controllers.find(
        (controller) => controller.process.isRunning && controller.state.move?.phase === 'fencing',
      )
      const isRefused = fencing?.state.move?.phase === 'fencing' && fencing.state.move.refused
      if (fencing !== undefined && isRefused)
        sendOperatorCommand(world, fencing.process.site, { kind: 'failover', to: null, acceptDataLoss: true }, lane)
      world.timeline.at(1000, poll)
    }
    world.timeline.at(1000, poll)
  }

  #isHealthy({ record, agents, controllers, gates, isPair, archive }: Lane): boolean {
    const { etcd, fence, regions, provisioner } = this.#world
    if (record?.state !== 'active' || record.primary === null || !etcd.hasAllMembers) return false
    if (controllers.some((controller) => controller.state.move !== null)) return false
    if (!provisioner.isIdle || archive?.isEverywhere(record.epoch) === false) return false
    if (isPair && (record.alone !== null || etcd.leader !== regions.at(-1))) return false
    const held = controllers.filter(
      (controller) =>
        controller.phase === 'steered' && controller.state.leadership?.promotion.fence.claim.epoch === record.epoch,
    )
    if (held.length !== 1 || fence.fenced.length > 0 || gates.some((gate) => gate.process.isUp && gate.isDraining))
      return false
    return agents.every((agent) => {
      if (agent.region !== record.primary && provisioner.isDormant('postgres', agent.process.site)) return true
      const status = agent.status()
      if (!agent.isConsistent || status.promised !== record.epoch) return false
      return agent.region === record.primary
        ? agent.isPrimary && status.epochCommitted
        : status.following === record.primary
    })
  }

  #awaitHealthy(): void {
    this.#until('as-fresh', livenessBounds.healthy, 'a healthy world', (lane) => this.#isHealthy(lane))
  }

  /** Scales all regions except the primary. A dormant region's data is checked once it runs again. */
  #resize(size: 'full' | 'standby'): void {
    const world = this.#world
    if (!world.hasReducedStandbys) return
    this.#awaitHealthy()
    if (size === 'standby') scaleDown(world, 0)
    else for (const site of world.regions.keys()) scaleUp(world, site)
    world.timeline.run(world.now + pollIntervalMs)
    this.#awaitHealthy()
  }

  #failBack(lane: Lane): void {
    const world = this.#world
    const { home } = lane
    const to = world.regions.indexOf(home)
    const startMs = world.now
    for (;;) {
      this.#awaitHealthy()
      if (lane.record?.primary === home) return
      if (world.now - startMs > livenessBounds.healthy + livenessBounds.failback)
        throw new Violation(
          'as-fresh',
          world.now,
          `the failback to ${home} did not complete: ${this.#describeState(lane)}`,
        )
      scaleUp(world, to, () => sendOperatorCommand(world, to, { kind: 'switchover', to }, lane))
      const before = lane.record?.epoch
      world.timeline.run(world.now + 8000, () => lane.record?.epoch !== before && this.#isHealthy(lane))
    }
  }

  /** Runs in a third of the schedules, because it lengthens them. */
  #movePlanned(): void {
    const { lane, lanes, random } = this.#world
    // Stopping the gate or app of another data set's primary would be a fault in itself.
    const targets = lane.agents.filter(({ region }) => lanes.every(({ record }) => record?.primary !== region))
    if (targets.length === 0 || !random.withProbability(1 / 3)) return
    const { site } = random.pick(targets).process
    runPlannedMove(this.#world, site, random.pick([null, ...obstacles]), random.withProbability(0.5))
    this.#failBack(lane)
  }

  /** Stops the clients and checks that all regions converge. */
  #finish(): void {
    const { lanes } = this.#world
    for (const { areas } of lanes) for (const area of areas) area.isWriting = false
    this.#until('as-fresh', livenessBounds.settle, 'writes to finish and all nodes to have the same WAL', (lane) =>
      this.#isSettled(lane),
    )
    const survivingOrders = new Map(lanes.map((lane) => [lane, this.#survivingOrders(lane)]))
    const ends = new Map(lanes.map((lane) => [lane, lane.agents[0]?.postgres.flushedLsn ?? 0]))
    this.#until(
      'window',
      livenessBounds.settle,
      'every store to reach the last write',
      (lane) => lane.archive?.reaches(ends.get(lane) ?? 0) ?? true,
    )
    this.#until('events', livenessBounds.settle, 'every event in every Kafka', (lane) =>
      containAllEvents(
        lane.bridges.map(({ kafka }) => kafka),
        survivingOrders.get(lane) ?? [],
      ),
    )
  }

  /**
   * Newest first, because their events are the most likely to be in flight.
   * @throws Violation if an acked order is missing
   */
  #survivingOrders({ agents, checker }: Lane): readonly string[] {
    const rows = agents.find((agent) => agent.isPrimary)?.postgres.rows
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
    const ends = lane.agents.map((agent) => agent.postgres.flushedLsn)
    return this.#isHealthy(lane) && ends.every((end) => end === ends[0])
  }
}

function describe({ begin, other, group, linkClass, trouble, amountMs, variant }: Fault): string {
  return JSON.stringify({ phase: begin.phase, other, group, linkClass, trouble, amountMs, variant })
}
