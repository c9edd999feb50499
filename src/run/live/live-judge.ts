// Judges a drill while it runs, and waits for as long as a rule is pending. Judging repeatedly does not make a pass
// more likely: the sample's stages are fixed beforehand, an error does not restart the sample, and the final judgment
// includes every operation.
import { buildHistory } from '#judge/measure/history/history.ts'
import type { MeasurementContext } from '#judge/measure/incidents/context.ts'
import { findUnsteadyAreas, isHanging } from '#judge/measure/incidents/steady-state.ts'
import { type Drill, measureHistory } from '#judge/measure/measure.ts'
import { sampleDurationMs } from '#judge/measure/metrics/error-rate.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { serviceRecoveryLimitMs } from '#judge/measure/services/services.ts'
import type { Observation, StopMoment } from '#extensions/observer.ts'
import { judgeExtensionsOf, waitLimitMs } from '#extensions/registry.ts'
import { stableAtEnd } from '#judge/rules/observation-time.ts'
import type { Period } from '#judge/rules/rule.ts'
import { judgeSoFar, type InterimJudgment } from '#judge/rules/table.ts'
import { appRecoveryLimitMs, type SingleStep } from '#schema/runbook/runbook.ts'
import { expectsFinalOutage, timedFaultIds } from '#schema/runbook/runbook-steps.ts'
import type { Evidence } from '#schema/record/evidence.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { waitUntil } from '#util/wait.ts'
import { oneAtATime } from '#observe/one-at-a-time.ts'
import type { EffectMonitor } from '#observe/writes/effect-monitor.ts'
import type { Note } from '#extensions/progress.ts'
import { policy } from '#judge/policy.ts'
import { growingRecords, type RecordSource } from './growing-record.ts'

const pollMs = 300
/**
 * Judging competes with the world for the CPU, so each pause lasts at least this many times the last judgment's
 * duration.
 */
const pauseRatio = 4
const inFlight = 'requests are still in flight'

interface JudgeSource extends RecordSource {
  readonly observations: readonly Observation[]
  /** When the last fault, command or heal was complete; null if there was none. */
  lastChangeNs(): bigint | null
}

/** Returns the unmet conditions of a step in one data set. */
export type Condition = (context: MeasurementContext) => readonly string[]

interface Wait {
  readonly signal: AbortSignal
  readonly note: Note
}

interface Judgment extends InterimJudgment {
  readonly drills: readonly Drill[]
  /**
   * True if the judged operations all precede the last fault, command or heal, so the rules have not seen its effect.
   */
  readonly isBehind: boolean
}

/** An observer that fails adds nothing, so its earlier evidence remains. */
async function readEvidence(observation: Observation, record: DrillRecord): Promise<Evidence> {
  return (await observation.read?.(record).catch(() => undefined)) ?? {}
}

export class LiveJudge {
  /** The latest readings of the observers, and the times of the final wait. */
  evidence: Evidence = {}
  /** Undefined if the workload has no effect. */
  countEffects: (() => Promise<number | null>) | undefined
  /** Measures each data set's record so far. Concurrent callers share a measurement. */
  readonly measure: () => Promise<readonly Drill[]>
  readonly #source: JudgeSource
  readonly #ofWrites: Observation[] = []
  #drills: readonly Drill[] = []
  #costMs = 0
  #hasReadAll = false

  constructor(source: JudgeSource) {
    this.#source = source
    const update = oneAtATime(async () => this.#measure(await this.#catchUp()))
    this.measure = () => update().then(() => this.#drills)
  }

  get #observations(): readonly Observation[] {
    return [...this.#source.observations, ...this.#ofWrites]
  }

  /** Adds the observations of the writes, which begin only with the load. */
  observeWrites(effects: EffectMonitor | undefined, paths: Observation | undefined): void {
    this.#ofWrites.push(...[effects, paths].filter((observation) => observation !== undefined))
    this.countEffects = effects && (() => this.#source.collector.catchUp().then(() => effects.countFound()))
  }

  /**
   * Evaluates a condition on the record so far, and returns what is unmet. The condition never counts as met while
   * requests hang, because the record ends before the first of them.
   */
  async check(condition: Condition): Promise<readonly string[]> {
    const drills = await this.measure()
    const unmet = drills.flatMap(({ context }) => condition(context))
    const isBehind = this.#isBehind(drills) || drills.some(({ context }) => isHanging(context))
    return unmet.length === 0 && isBehind ? [inFlight] : unmet
  }

  /** Returns the rule failures that already decide the verdict, so that waiting longer is pointless. */
  async findDecisiveFailures(): Promise<readonly string[]> {
    return (await this.#judge('fault')).decisive
  }

  /**
   * Waits until no rule is pending in this period and the condition is met, or until a failure is decisive.
   * @returns the decisive failures, or what was still lacking when the wait ended
   * @throws Interrupted
   */
  async waitForRules(
    period: Period,
    withinMs: number,
    { signal, note }: Wait,
    options: { readonly condition?: Condition | undefined; readonly isHopeless?: () => Promise<boolean> } = {},
  ): Promise<readonly string[]> {
    let isDecided = false
    const poll = async (): Promise<readonly string[]> => {
      const { drills, pending, decisive, isBehind } = await this.#judge(period)
      isDecided = decisive.length > 0
      if (isDecided) return decisive
      const unmet = drills.flatMap(({ context }) => options.condition?.(context) ?? [])
      const needs = [...unmet, ...pending.map(({ need }) => need)]
      return needs.length === 0 && isBehind ? [inFlight] : needs
    }
    const intervalMs = () => Math.max(pollMs, pauseRatio * this.#costMs)
    const isOver = async (): Promise<boolean> => isDecided || ((await options.isHopeless?.()) ?? false)
    return waitUntil(poll, withinMs, signal, note, intervalMs, isOver)
  }

  /**
   * Keeps the load running after the last step until no rule is pending. A rule that is still pending at the time limit
   * becomes unknown.
   * @throws Interrupted
   */
  async waitForVerdict(wait: Wait): Promise<void> {
    const { collector, steps } = this.#source
    const [{ runbook }] = collector.loads
    const changedNs = this.#source.lastChangeNs()
    const { atNs: fromNs } = await collector.clock.now()
    const needsSample =
      changedNs !== null && !expectsFinalOutage(runbook) && (await this.findDecisiveFailures()).length === 0
    if (needsSample) this.evidence.finalWait = { changedNs: `${changedNs}` }
    const sampleMs = needsSample ? sampleDurationMs(runbook, steps.countedAreas(runbook.load.from).length) : 0
    const appLimitMs = timedFaultIds(runbook).length > 0 ? appRecoveryLimitMs(runbook.objectives) : 0
    const patienceMs = sampleMs + Math.max(appLimitMs, waitLimitMs(runbook.topology, 'steady', 0))
    const isHopeless = async (): Promise<boolean> =>
      this.#drills.some(
        ({ context }) => sinceMs(fromNs, context.record.endNs) > patienceMs && findUnsteadyAreas(context).length > 0,
      )
    const withinMs = patienceMs + serviceRecoveryLimitMs(runbook) + policy.maxPendingMs
    await this.waitForRules('recovery', withinMs, wait, { isHopeless })
    const { finalWait } = this.evidence
    if (finalWait) this.evidence.finalWait = { ...finalWait, toNs: `${this.#drills[0]!.context.record.load!.toNs}` }
  }

  /** Reads the observers that the last judgment omitted. Call it before the load ends. */
  async completeEvidence(): Promise<void> {
    if (!this.#hasReadAll) await this.#read(this.#observations, await this.#catchUp())
  }

  /**
   * The record so far, with new readings of the observers that are costly to read. These readings are not kept for
   * later judgments, because they would be out of date by then.
   */
  async previewRecord(): Promise<DrillRecord> {
    const record = growingRecords(this.#source, this.evidence, await this.#catchUp())[0]!
    const costly = this.#observations.filter(({ isCostly }) => isCostly)
    const readings = await Promise.all(costly.map((observation) => readEvidence(observation, record)))
    return { ...record, evidence: readings.reduce((all, reading) => ({ ...all, ...reading }), record.evidence) }
  }

  /** Reads the evidence that the heal of this fault would erase. */
  readBeforeHeal(fault: string): Promise<void> {
    return this.#readOnce('readBeforeHeal', (observation, record) => observation.readBeforeHeal!(record, fault))
  }

  readBeforeMethod(): Promise<void> {
    return this.#readOnce('readBeforeMethod', (observation, record) => observation.readBeforeMethod!(record))
  }

  readBeforeStep(step: SingleStep): Promise<void> {
    return this.#readOnce('readBeforeStep', (observation, record) => observation.readBeforeStep!(record, step))
  }

  readBeforeEachStep(step: SingleStep): Promise<void> {
    return this.#readOnce('readBeforeEachStep', (observation, record) => observation.readBeforeEachStep!(record, step))
  }

  /** Undefined in a game day, or if no observer reads during a planned stop. */
  get readDuringStop(): ((moment: StopMoment) => Promise<void>) | undefined {
    const [{ runbook }] = this.#source.collector.loads
    if (runbook.traits?.hasUnplannedSteps) return undefined
    if (this.#observations.every((observation) => observation.readDuringStop === undefined)) return undefined
    return (moment) =>
      this.#readOnce('readDuringStop', (observation, record) => observation.readDuringStop!(record, moment))
  }

  async readAfterLoad(): Promise<void> {
    await this.#readOnce('readAfterLoad', (observation, record) => observation.readAfterLoad!(record))
    await this.#readOnce('readLast', (observation, record) => observation.readLast!(record))
  }

  /** Reads each observer that has the given method. */
  async #readOnce(
    method: keyof Observation,
    call: (observation: Observation, record: DrillRecord) => Promise<Evidence>,
  ): Promise<void> {
    const observations = this.#observations
      .filter((observation) => method in observation)
      .map((observation) => ({ read: (record: DrillRecord) => call(observation, record) }))
    if (observations.length > 0) await this.#read(observations, (await this.#source.collector.clock.now()).atNs)
  }

  async #judge(period: Period): Promise<Judgment> {
    const { collector } = this.#source
    const { costly = [], cheap = [] } = Object.groupBy(this.#observations, ({ isCostly }) =>
      isCostly ? 'costly' : 'cheap',
    )
    const nowNs = await this.#catchUp()
    await this.#read(cheap, nowNs)
    let judgment = this.#applyRules(period, nowNs)
    const isSampled = !judgment.isBehind && judgment.pending.every(({ rule }) => rule !== stableAtEnd.id)
    this.#hasReadAll = period === 'recovery' && isSampled
    if (this.#hasReadAll && costly.length > 0) {
      await this.#read(costly, nowNs)
      judgment = this.#applyRules(period, nowNs)
    }
    if (judgment.decisive.length === 0) return judgment
    // Before a failure is final, judge again with the latest CPU measurements. An overloaded host makes it unknown.
    await collector.sampleCpuWait()
    return this.#applyRules(period, nowNs)
  }

  #applyRules(period: Period, nowNs: bigint): Judgment {
    const beganMs = performance.now()
    this.#measure(nowNs)
    const drills = this.#drills
    const added = judgeExtensionsOf(this.#source.world.topology)
    const judgments = drills.map((drill) => judgeSoFar(drill, added, period))
    this.#costMs = performance.now() - beganMs
    return {
      drills,
      isBehind: this.#isBehind(drills),
      pending: judgments.flatMap(({ pending }) => pending),
      decisive: judgments.flatMap(({ decisive }) => decisive),
    }
  }

  #isBehind(drills: readonly Drill[]): boolean {
    const changedNs = this.#source.lastChangeNs()
    return changedNs !== null && drills.some(({ context }) => context.record.load!.toNs <= changedNs)
  }

  /** Returns a time before which every operation that has ended is known. */
  async #catchUp(): Promise<bigint> {
    const { collector } = this.#source
    const { atNs } = await collector.clock.now()
    await collector.catchUp()
    return atNs
  }

  #measure(nowNs: bigint): void {
    const records = growingRecords(this.#source, this.evidence, nowNs)
    this.#drills = records.map((record) => measureHistory(buildHistory(record), () => ({})))
  }

  async #read(observations: readonly Observation[], nowNs: bigint): Promise<void> {
    if (!observations.some((observation) => 'read' in observation)) return
    const record = growingRecords(this.#source, this.evidence, nowNs)[0]!
    const readings = await Promise.all(observations.map((observation) => readEvidence(observation, record)))
    for (const { custom, ...reading } of readings) {
      this.evidence = { ...this.evidence, ...reading }
      if (custom !== undefined) this.evidence.custom = { ...this.evidence.custom, ...custom }
    }
  }
}
