// Evaluates the events of `wait-for` steps across all data sets.
import { toClientOperation } from '#harness/measure/history/operations.ts'
import { firstEffectMs } from '#harness/measure/incidents/effects.ts'
import { stableRecoveryMs, windowMs } from '#harness/measure/incidents/service.ts'
import { describeStack, readProblems, stackOfWorld, waitLimitMs } from '#harness/registry.ts'
import { minWatchMs } from '#harness/runbook/load-sample.ts'
import type { Evidence } from '#schema/evidence.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { formatMs } from '#schema/values.ts'
import { appRecoveryLimitMs, type AwaitedEvent } from '#schema/runbook.ts'
import { labelledConditions, pause, waitUntil } from '#util/wait.ts'
import { targetName } from '#schema/service.ts'
import type { DataSet } from '#schema/data-set.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { allLeaves, expectsFinalOutage } from '#schema/runbook-steps.ts'
import type { Collector } from '../collect/collector.ts'
import type { CountedAreas } from './isolation.ts'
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

const samplePollMs = 500
const minBaselineMs = 2000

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
  #lastPrimaries: readonly string[] = []

  constructor(world: RunningWorld, collector: Collector, counted: CountedAreas) {
    this.#world = world
    this.#collector = collector
    this.#counted = counted
  }

  async readBaseline(previous: Baseline): Promise<Baseline> {
    const [{ runbook }] = this.#collector.loads
    // Query the stack only if needed, because it takes seconds when a region is down.
    const isNeeded = allLeaves(runbook).some(({ step }) => step['wait-for']?.event === 'failover-complete')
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
      const lines = load.endedSince(fromNs - BigInt(windowMs * 1e6))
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
        if (hasEpochs) return missingForNewEpoch(this.#world, dataSets, before.epochs)
        if (!hasPrimary) return this.#missingAck(disturbedNs)
        // An old primary that is cut off may still claim the role.
        if ((await this.#primaries()).every((each) => before.primaries.includes(each)))
          return [`no member has taken over from ${before.primaries.join(', ') || 'the previous primary'}`]
        promotedNs ??= (await this.#collector.clock.now()).atNs
        return this.#missingAck(promotedNs)
      },
      suspected: async () => {
        await this.#collector.catchUp()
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

  /** The load must run for a while before the first disturbance, so that pools are open and there are writes to lose. */
  async missingForBaseline(): Unmet {
    const loadedMs = sinceMs(this.#collector.loads[0].fromNs, (await this.#collector.clock.now()).atNs)
    return loadedMs < minBaselineMs ? [`${formatMs(minBaselineMs)} of load`] : this.missingForSteadyState(null)
  }

  async missingForSteadyState(disturbedNs: bigint | null, conditions = unmetSteadyStateConditions): Unmet {
    // Read the time first. Catching up takes seconds when hosts are down, and misses operations completed meanwhile.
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
  async holdUntilRecovered(withinMs: number, signal: AbortSignal, note: Note): Promise<void> {
    // Without evidence from its sockets, an app may need this long to meet a broken connection.
    const minMs = Math.min(withinMs, appRecoveryLimitMs(this.#collector.loads[0].runbook.objectives))
    await pause(minMs, signal)
    const poll = () => this.#afterEffect(0n, () => this.missingForSteadyState(null, unmetRecoveryConditions))
    const unmet = await waitUntil(poll, withinMs - minMs, signal, note, samplePollMs)
    note(unmet.length === 0 ? 'requests succeed' : `not recovered: ${unmet.join('; ')}`)
  }

  /** Waits until every area has recovered from the last change and the error rate has been sampled. */
  async waitForSample(
    changesNs: readonly bigint[],
    signal: AbortSignal,
    note: Note,
    minMs = minWatchMs,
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
    let unmet = await waitUntil(poll, withinMs, signal, note, samplePollMs)
    if (unmet.length > 0) {
      const unsteady = await this.missingForSteadyState(sinceNs)
      // A service that has recovered in time may finish its sample.
      unmet = unsteady.length > 0 ? unsteady : await waitUntil(poll, stableRecoveryMs, signal, note, samplePollMs)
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
