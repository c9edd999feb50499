// Evaluates the events of `wait-for` steps across all data sets.
import { toClientOperation } from '#harness/measure/history/operations.ts'
import { firstEffectMs } from '#harness/measure/incidents/effects.ts'
import { Starvation } from '#harness/measure/uncertainty/starvation.ts'
import { policy } from '#harness/policy.ts'
import {
  describeStack,
  loadTargetOf,
  readProblems,
  stackOfWorld,
  waitLimitMs,
  watchedServicesOf,
} from '#harness/registry.ts'
import { needsIdleStart } from '#harness/runbook/store-cases.ts'
import { isRateLowered } from '#schema/calibration.ts'
import type { Evidence } from '#schema/evidence.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { formatMs } from '#schema/values.ts'
import { appRecoveryLimitMs, type AwaitedEvent, type Runbook } from '#schema/runbook.ts'
import { messageOf } from '#util/errors.ts'
import { Interrupted, labelledConditions, pause, waitUntil } from '#util/wait.ts'
import { targetName } from '#schema/service.ts'
import type { DataSet } from '#schema/data-set.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { allLeaves, expectsFinalOutage } from '#schema/runbook-steps.ts'
import type { Collector } from '../collect/collector.ts'
import { waitForResync } from '../final-state/recovery-wait.ts'
import type { CountedAreas } from './isolation.ts'
import { describeMissedLimits, type LastChange } from './missed-limit.ts'
import type { Note } from '../progress.ts'
import {
  sampleDurationMs,
  unmetRecoveryConditions,
  unmetSampleConditions,
  unmetSteadyStateConditions,
} from './steadiness.ts'
import { readPrimaries, readPrimaryRegions } from './primaries.ts'

/** The state from which a failover is counted. */
export interface Baseline {
  readonly atNs: bigint
  /** One per data set. */
  readonly epochs: readonly number[]
  /** Without epochs, the members that claimed to be primary. */
  readonly primaries: readonly string[]
}

/** The latest fault or command of a branch. */
export interface Disturbance {
  readonly before: Baseline
  /** The time from which it was in full effect. */
  readonly disturbedNs: bigint
}

interface Wait extends Disturbance {
  readonly signal: AbortSignal
  readonly note: Note
  /** Returns null if the wait must not give up on a missed objective. */
  readonly lastChange: () => LastChange | null
}

interface SampleOptions {
  readonly minMs?: number
  readonly lastChange?: Wait['lastChange']
  /** Replaces the test for a missed RTO. */
  readonly isHopeless?: () => Promise<boolean>
}

const samplePollMs = 500
/** `assumedLagMs` applies to several regions without an RPO. */
const baseline = { minMs: 2000, trafficMs: 6000, assumedLagMs: 5000, maxMs: 15_000 }

/**
 * The load must run for a while before the first disturbance, so that pools are open and there are writes to lose. If
 * the RPO allows a lag, the marker keys need that time to replicate.
 */
export function minBaselineMs(runbook: Runbook): number {
  const lagMs = runbook.objectives.rpo ?? (runbook.topology.regions.length > 1 ? baseline.assumedLagMs : 0)
  const programs = watchedServicesOf(runbook.topology).filter(({ role, product }) => role !== 'replica' && !product)
  // Workers and further stores are judged by their typical traffic, and the first second of the load has no reads.
  const minMs = programs.length > 1 || needsIdleStart(runbook) ? baseline.trafficMs : baseline.minMs
  const windowFilledMs = isRateLowered(runbook) ? (1000 * policy.minWindowOperations) / runbook.load.rate : 0
  return Math.min(Math.max(lagMs, minMs, windowFilledMs), baseline.maxMs)
}

type Unmet = Promise<readonly string[]>

export class AwaitedEvents {
  readonly #world: RunningWorld
  readonly #collector: Collector
  readonly #counted: CountedAreas
  /** A request that clients have not noticed yet. It is awaited until `untilMs`, on the clock of `performance`. */
  #request: { readonly fromNs: bigint; readonly untilMs: number } | null = null
  #effectNs = 0n
  /** When the members last finished catching up. A returning member can still cause a relapse then. */
  #resyncedNs = 0n
  /** When a wait last found a new primary. */
  #failedOverNs = 0n
  #lastPrimaries: readonly string[] = []

  constructor(world: RunningWorld, collector: Collector, counted: CountedAreas) {
    this.#world = world
    this.#collector = collector
    this.#counted = counted
  }

  async readBaseline(previous: Baseline): Promise<Baseline> {
    const [{ runbook }] = this.#collector.loads
    // Query the stack only if needed, because it takes seconds when a region is down.
    const isNeeded =
      runbook.isGameDay ?? allLeaves(runbook).some(({ step }) => step['wait-for']?.event === 'failover-complete')
    const epochs = await Promise.all(
      this.#collector.loads.map(async ({ dataSet }, index) => {
        // Fall back on collected events if the stack does not respond.
        const events = this.#collector.eventsOf(dataSet)
        const taken = events.flatMap(({ kind, epoch = 0 }) => (kind === 'epoch-taken' ? [epoch] : []))
        const current = isNeeded ? await stackOfWorld(this.#world).epoch?.(this.#world, dataSet) : null
        return Math.max(previous.epochs[index] ?? 0, current?.epoch ?? 0, ...taken)
      }),
    )
    if (isNeeded && !describeStack(runbook.topology).hasEpochs) await this.#primaries()
    return { epochs, primaries: this.#lastPrimaries, atNs: (await this.#collector.clock.now()).atNs }
  }

  /** Makes later waits begin with the effect of a command or a person. Null cancels that. */
  expectEffect(fromNs: bigint | null, withinMs = Infinity): void {
    // A manual step must not shorten the wait for a command.
    if (this.#request?.untilMs === Infinity && withinMs < Infinity) return
    this.#request = fromNs === null ? null : { fromNs, untilMs: performance.now() + withinMs }
  }

  /** @param check receives `disturbedNs`, or the time at which the effect was noticed if that is later */
  async #afterEffect(disturbedNs: bigint, check: (sinceNs: bigint) => Unmet): Unmet {
    if (this.#request !== null) {
      const { fromNs, untilMs } = this.#request
      const [load] = this.#collector.loads
      await this.#collector.catchUp()
      const lines = load.endedSince(fromNs - BigInt(policy.windowMs * 1e6))
      const operations = lines.map((line) => toClientOperation(line, fromNs))
      operations.sort((left, right) => left.intendedMs - right.intendedMs)
      if (firstEffectMs(load.runbook, operations, { fromMs: 0, toMs: Infinity }) !== undefined)
        this.#effectNs = (await this.#collector.clock.now()).atNs
      else if (performance.now() < untilMs) return ['clients have not noticed an outage or a new server yet']
      this.#request = null
    }
    return check(this.#effectNs > disturbedNs ? this.#effectNs : disturbedNs)
  }

  /** Returns a function to poll, which lists the unmet conditions. */
  checkFor(event: AwaitedEvent, before: Baseline, disturbedNs: bigint): () => Unmet {
    const dataSets = this.#collector.loads.map(({ dataSet }) => dataSet)
    const { hasEpochs, hasPrimary } = describeStack(this.#world.topology)
    let promotedNs: bigint | null = null
    const checks: Readonly<Record<AwaitedEvent, () => Unmet>> = {
      'failover-complete': async () => {
        if (hasEpochs) {
          const unmet = await missingForNewEpoch(this.#world, dataSets, before.epochs)
          if (unmet.length === 0) this.#failedOverNs = (await this.#collector.clock.now()).atNs
          return unmet
        }
        if (!hasPrimary) return this.#missingAck(disturbedNs)
        // An old primary that is cut off may still claim the role.
        if ((await this.#primaries()).every((each) => before.primaries.includes(each)))
          return [`no member has taken over from ${before.primaries.join(', ') || 'the previous primary'}`]
        promotedNs ??= (await this.#collector.clock.now()).atNs
        this.#failedOverNs = promotedNs
        return this.#missingAck(promotedNs)
      },
      suspected: async () => {
        await this.#collector.catchUpOnEvents()
        const { events } = this.#collector
        const isSuspected = events.some(({ kind, atNs }) => kind === 'suspect' && BigInt(atNs) >= before.atNs)
        return isSuspected ? [] : ['the primary is not suspected']
      },
      'write-acked': () => this.#afterEffect(disturbedNs, (sinceNs) => this.#missingAck(sinceNs)),
      'home-primary': () => labelledConditions(dataSets, (dataSet) => missingForHome(this.#world, dataSet)),
      resynced: async () => {
        const problems = await readProblems(this.#world, { atHome: false })
        if (problems.length === 0) this.#resyncedNs = (await this.#collector.clock.now()).atNs
        return problems
      },
      steady: () => this.#afterEffect(disturbedNs, (sinceNs) => this.missingForSteadyState(sinceNs)),
    }
    return checks[event]
  }

  /** @returns why the event did not occur, or null. @throws Interrupted */
  async waitFor(event: AwaitedEvent, withinMs: number, wait: Wait): Promise<string | null> {
    const check = this.checkFor(event, wait.before, wait.disturbedNs)
    const mayGiveUp = withinMs === waitLimitMs(this.#world.topology, event, 0)
    let missed: readonly string[] = []
    const poll = async (): Unmet => {
      // Keep polling after an error, because the host may recover before the timeout.
      const unmet = await check().catch((error: unknown) => {
        if (error instanceof Interrupted) throw error
        return [messageOf(error)]
      })
      if (mayGiveUp && unmet.length > 0) missed = await this.#findMissedLimits(wait.lastChange())
      return missed.length > 0 ? [] : unmet
    }
    const waitForPoll = event === 'resynced' ? waitForResync.bind(null, this.#world) : waitUntil
    const unmet = await waitForPoll(poll, withinMs, wait.signal, wait.note)
    if (missed.length > 0) return `gave up: ${missed.join('; ')}. To wait longer, set "within"`
    return unmet.length > 0 ? `timed out after ${formatMs(withinMs)}: ${unmet.join('; ')}` : null
  }

  async missingForBaseline(): Unmet {
    const [{ fromNs, runbook }] = this.#collector.loads
    const baselineMs = minBaselineMs(runbook)
    const loadedMs = sinceMs(fromNs, (await this.#collector.clock.now()).atNs)
    return loadedMs < baselineMs ? [`${formatMs(baselineMs)} of load`] : this.missingForSteadyState(null)
  }

  async missingForSteadyState(disturbedNs: bigint | null, conditions = unmetSteadyStateConditions): Unmet {
    // Read the time first. Catching up can take seconds, and misses operations completed meanwhile.
    const { atNs: nowNs } = await this.#collector.clock.now()
    await this.#collector.catchUp()
    return this.#collector.loads.flatMap((load) =>
      conditions({
        endedSince: (ns) => load.endedSince(ns),
        hangingIn: (...span) => load.hangingIn(...span),
        areas: this.#counted(load.runbook.load.from),
        runbook: load.runbook,
        nowNs,
        disturbedNs,
      }),
    )
  }

  /** Does not fail after `withinMs`, because the measurement judges the recovery. */
  async holdUntilRecovered(withinMs: number, signal: AbortSignal, note: Note, disturbance: Disturbance): Promise<void> {
    const { before, disturbedNs } = disturbance
    const { topology } = this.#world
    // Until a new primary has taken over, the outage may be yet to come. An app may meet a broken connection even later.
    const isDecided = this.#failedOverNs > before.atNs && loadTargetOf(topology) !== 'app'
    const minMs = isDecided ? 0 : Math.min(withinMs, appRecoveryLimitMs(this.#collector.loads[0].runbook.objectives))
    await pause(minMs, signal)
    const poll = () =>
      this.#afterEffect(disturbedNs, async (sinceNs) => {
        const unmet = await this.missingForSteadyState(before.atNs, unmetRecoveryConditions)
        return unmet.length > 0 ? unmet : this.missingForSteadyState(sinceNs)
      })
    const unmet = await waitUntil(poll, withinMs - minMs, signal, note, samplePollMs)
    note(unmet.length === 0 ? 'requests succeed' : `not recovered: ${unmet.join('; ')}`)
  }

  /** Returns a message for each area whose outage has certainly missed its objective. */
  async #findMissedLimits(change: LastChange | null): Unmet {
    // A drill of a real system is too costly to repeat for the exact time, and has abort conditions instead.
    if (change === null || this.#world.topology.external) return []
    const collector = this.#collector
    const describe = () =>
      this.missingForSteadyState(change.atNs, (input) => {
        const observed = { originNs: input.nowNs, runbook: input.runbook, samples: collector.samples }
        return describeMissedLimits(input, change, new Starvation({ ...observed, events: collector.events }))
      })
    if ((await describe()).length === 0) return []
    // The latest CPU waits may still excuse the miss.
    await collector.sampleCpuWait()
    return describe()
  }

  /** Waits until every area has recovered from the last change and the error rate has been sampled. */
  async waitForSample(
    changesNs: readonly bigint[],
    signal: AbortSignal,
    note: Note,
    { minMs = policy.minWatchMs, lastChange, isHopeless }: SampleOptions = {},
  ): Promise<Evidence> {
    const [{ runbook }] = this.#collector.loads
    if (expectsFinalOutage(runbook)) return {}
    const sinceNs = changesNs.reduce((latest, ns) => (ns > latest ? ns : latest))
    const { atNs: fromNs } = await this.#collector.clock.now()
    const watchedMs = sinceMs(this.#resyncedNs > sinceNs ? this.#resyncedNs : sinceNs, fromNs)
    if (watchedMs < minMs) {
      note(`watching for ${formatMs(minMs)} after the last change`)
      await pause(minMs - watchedMs, signal)
    }
    const sampleMs = sampleDurationMs(runbook, this.#counted(runbook.load.from).length)
    const withinMs = sampleMs + waitLimitMs(runbook.topology, 'steady', 0)
    const poll = () => this.missingForSteadyState(sinceNs, unmetSampleConditions)
    const isMissed = async () => (await this.#findMissedLimits(lastChange?.() ?? null)).length > 0
    let unmet = await waitUntil(poll, withinMs, signal, note, samplePollMs, isHopeless ?? isMissed)
    if (unmet.length > 0) {
      const unsteady = await this.missingForSteadyState(sinceNs)
      // A service that has recovered in time may finish its sample.
      unmet =
        unsteady.length > 0 ? unsteady : await waitUntil(poll, policy.stableRecoveryMs, signal, note, samplePollMs)
    }
    return { finalWait: { changedNs: sinceNs.toString(), fromNs: fromNs.toString() }, unmetAtEnd: unmet }
  }

  async #primaries(): Promise<readonly string[]> {
    const members = await Promise.all(this.#collector.loads.map(({ dataSet }) => readPrimaries(this.#world, dataSet)))
    const names = members.flat().map(targetName)
    if (names.length > 0) this.#lastPrimaries = names
    return names
  }

  async #missingAck(sinceNs: bigint): Unmet {
    await this.#collector.catchUp()
    const isAcked = this.#collector.loads.every((load) => {
      const areas = this.#counted(load.runbook.load.from, sinceNs)
      const acks = load.endedSince(sinceNs).filter(({ kind, outcome }) => kind === 'write' && outcome === 'ok')
      return acks.some(({ area, sentNs }) => areas.includes(area) && sentNs !== null && BigInt(sentNs) > sinceNs)
    })
    return isAcked ? [] : ['no new write has been acked']
  }
}

async function missingForNewEpoch(world: RunningWorld, dataSets: readonly DataSet[], before: readonly number[]): Unmet {
  const states = await Promise.all(dataSets.map(async (dataSet) => stackOfWorld(world).epoch?.(world, dataSet)))
  if (!states.some((state, index) => state?.isActive === true && state.epoch > (before[index] ?? 0)))
    return [`no epoch above ${before.join(', ')} is active`]
  if (dataSets.length === 1) return []
  // Other data sets may also be affected and still be failing over.
  return dataSets.flatMap(({ name }, index) => {
    const state = states[index]
    const isWritable = state?.isActive === true && state.writableRegions.some((region) => region === state.region)
    return isWritable ? [] : `${name}: no region accepts writes`
  })
}

async function missingForHome(world: RunningWorld, dataSet: DataSet): Unmet {
  const { home } = dataSet.topology
  const primary = (await readPrimaryRegions(world, dataSet)).join(' or ')
  return primary === home ? [] : [`${primary || 'no region'} is primary, home is ${home}`]
}
