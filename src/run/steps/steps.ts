// Executes a runbook's method and rollback, and records the start and end time of each step.
import { requireNoUnhealedFault } from '#chaos/unhealed.ts'
import { findUnsteadyAreas } from '#judge/measure/incidents/steady-state.ts'
import type { ExecutedStep } from '#judge/measure/record.ts'
import {
  branchesOf,
  isLastDisturbance,
  type LeafStep,
  mayDisturb,
  methodLeaves,
  needsLoad,
  rollbackLeaves,
  trafficCommandOf,
} from '#schema/runbook/runbook-steps.ts'
import { policy } from '#judge/policy.ts'
import { describeMembers, hasRole, resolveTarget, TargetUnresolved } from '#plan/runbook/role-targets.ts'
import { kindOf, titleOf } from '#schema/runbook/titles.ts'
import { readRoles, stackOfWorld } from '#extensions/registry.ts'
import type { FaultRecord } from '#schema/journal/journal.ts'
import type { ActionSpec, AwaitedEvent } from '#schema/runbook/runbook.ts'
import type { Overrides, TrafficCommand } from '#schema/steering/commands.ts'
import type { Failure } from '#schema/record/evidence.ts'
import { messageOf } from '#util/errors.ts'
import { Interrupted, pause, throwIfInterrupted } from '#util/wait.ts'
import { convergeOverrides } from '#world/steering/traffic.ts'
import type { OperatorCommand } from '#extensions/stack.ts'
import { hasPods } from '#world/registry.ts'
import { canChangeState } from '#plan/runbook/requests.ts'
import { belongsTo } from '#schema/topology/data-set.ts'
import type { Note } from '#extensions/progress.ts'
import { redactStep } from '#evidence/redaction.ts'
import { startBurst } from '#observe/requests/load.ts'
import { LiveJudge } from '../live/live-judge.ts'
import { AwaitedEvents } from './awaited-events.ts'
import { BaselineWait } from './baseline.ts'
import { type Branch, hold, requiresDisturbance, runParallel, settling, StepFailed, whySkipped } from './branch.ts'
import { type Changes, lastChangeNs } from './changes.ts'
import { recordCommand } from './command-events.ts'
import { asTakenBy, type CommandProgress, mayHaveMoved, type PendingCommand } from './command-progress.ts'
import {
  containersOf,
  createTargetScopes,
  prepareCustomStep,
  runCustomStep,
  summarizeCustomStep,
} from './custom-steps.ts'
import { faultStepOf } from './fault-step.ts'
import { fenceRegion } from './fence.ts'
import { type CountedAreas, trackIsolation } from './isolation.ts'
import { LiveFaults } from './live-faults.ts'
import { requireReachableTarget } from './lost-region.ts'
import { confirmManualStep } from './manual-step.ts'
import { mayFlushTransfers, transferMarkers } from './marker-transfer.ts'
import { moveTraffic, resolveRegions } from './move-traffic.ts'
import { ProbeWaits } from './probe-waits.ts'
import { QuietTime } from './quiet-time.ts'
import { execToolsOf, runRecoveryPlan } from './recovery-plan.ts'
import { describePosition, trackStepStatus } from './step-status.ts'
import type { StepsContext } from './steps-context.ts'
import { SurvivorReader } from './survivors.ts'
import { explainRedundancy, resolveCommand } from './primaries.ts'

export class StepRunner {
  readonly countedAreas: CountedAreas
  readonly liveFaults: LiveFaults
  readonly judge: LiveJudge
  readonly survivors: SurvivorReader
  readonly baseline: BaselineWait
  readonly quietTime = new QuietTime()
  readonly scopeOf: ReturnType<typeof createTargetScopes>
  readonly #context: StepsContext
  readonly #events: AwaitedEvents
  readonly #probes: ProbeWaits
  /** When each command or custom step was sent. That can be seconds after the step began with a steady-state check. */
  readonly #startedNs = new Map<string, bigint>()
  readonly #commands = new Map<string, Pick<ExecutedStep, 'command' | 'traffic' | 'confirmedBy'>>()
  readonly #taken = new Map<string, ExecutedStep>()
  readonly #pendingCommands: PendingCommand[] = []
  /** Progress of each operator command, by step path and then by data set. */
  readonly #commandProgress = new Map<string, ReadonlyMap<string, CommandProgress>>()
  #firstDisturbedNs: bigint | null = null
  /**
   * The traffic overrides after the latest traffic step. Each traffic step awaits this promise first, because it
   * modifies the overrides that the previous one has set.
   */
  #overrides: Promise<Overrides | null> = Promise.resolve(null)
  /** State of the method's main branch. The rollback inherits it, so that it can wait for effects of the method. */
  readonly #main: Branch

  constructor(context: StepsContext) {
    const { world, collector } = context
    this.#context = context
    this.scopeOf = createTargetScopes(context)
    this.liveFaults = new LiveFaults({ ...this.#context, beforeHeal: (id) => this.judge.readBeforeHeal(id) })
    this.survivors = new SurvivorReader(world, collector, () => this.faults)
    this.countedAreas = trackIsolation(context.runbook, collector.loads[0], () => this.liveFaults.isolating)
    this.judge = new LiveJudge({ ...context, steps: this, lastChangeNs: () => lastChangeNs(this.changes) })
    this.#events = new AwaitedEvents(world, collector, this.countedAreas, this.judge)
    this.#probes = new ProbeWaits(context, this.scopeOf('wait-for'), () => this.faults)
    const before = { epochs: context.epochsBefore, primaries: [], atNs: 0n }
    this.baseline = new BaselineWait(context, this.judge)
    const signal = AbortSignal.any([context.signal, this.liveFaults.healFailed, this.baseline.refusal])
    this.#main = { signal, before, disturbedNs: 0n, isUnsettled: false, rollingBack: false, followsFault: false }
  }

  get faults(): readonly FaultRecord[] {
    return this.liveFaults.records
  }

  /** The executed steps for one data set, by start time. A command that did not apply to it has `action: null`. */
  takenFor(dataSet: string): readonly ExecutedStep[] {
    const isOnlyOne = this.#context.collector.loads.length === 1
    return [...this.#taken.values()]
      .map((step) => (isOnlyOne ? step : asTakenBy(dataSet, step, this.#commandProgress.get(step.at))))
      .toSorted((left, right) => (BigInt(left.fromNs) < BigInt(right.fromNs) ? -1 : 1))
  }

  /** @throws StepFailed, Interrupted */
  async method(provider?: { conduct(signal: AbortSignal): Promise<void> }): Promise<void> {
    const { runbook, leadInMs } = this.#context
    const { signal } = this.#main
    if (leadInMs !== undefined) await pause(leadInMs, signal)
    const transfer = transferMarkers(this.#context, this, signal)
    // The holds at the start of the method pass during a flush. Only an interruption rejects, which ends those too.
    if (provider === undefined && mayFlushTransfers(runbook)) transfer.catch(() => {})
    else await transfer
    if (provider !== undefined) return await provider.conduct(signal)
    const leaves = methodLeaves(runbook)
    for (const [index, step] of runbook.method.entries()) {
      if (step.hold === undefined) await transfer
      const branches = branchesOf(step, ['method', index])
      const leaf = leaves.find((candidate) => candidate.at === `method[${index}]`)
      // This precedes all branches, because their waits would otherwise count towards their timeouts.
      await this.#probes.requireQuietAlerts(leaf === undefined ? branches.flat() : [leaf], signal)
      if (branches.length > 0) await runParallel(branches, this.#main, this.#perform.bind(this))
      else if (leaf !== undefined) await this.#perform(leaf, this.#main)
    }
    await transfer
    throwIfInterrupted(signal)
  }

  /**
   * Executes an unplanned step. One that fails without any effect leaves no trace.
   * @param label replaces the step's number in the progress line
   * @throws StepFailed, Interrupted
   */
  async perform(leaf: LeafStep, label: string): Promise<void> {
    const { at, step, before } = leaf
    if (step.fault !== undefined && before?.fault === undefined) this.#main.followsFault = false
    const earlier = { branch: { ...this.#main }, firstNs: this.#firstDisturbedNs }
    await this.#probes.requireQuietAlerts([leaf], this.#main.signal)
    try {
      await this.#perform(leaf, this.#main, label)
    } catch (error) {
      if (this.#mayHaveActed(leaf, error)) throw error
      for (const byStep of [this.#taken, this.#startedNs]) byStep.delete(at)
      Object.assign(this.#main, earlier.branch)
      this.#firstDisturbedNs = earlier.firstNs
      throw error
    }
  }

  #mayHaveActed({ at, step }: LeafStep, error: unknown): boolean {
    if (step.fault !== undefined) return this.faults.some(({ id }) => id === step.fault?.id)
    if (step.action === undefined) return trafficCommandOf(step) === undefined || this.#startedNs.has(at)
    return mayHaveMoved(this.#commandProgress.get(at), error as Error)
  }

  /** Records a step that a person has taken with their own tools. */
  observe({ at, step }: LeafStep, atNs: bigint): void {
    const times = { fromNs: `${atNs}`, toNs: `${atNs}` }
    this.#taken.set(at, { at, title: titleOf(step), kind: kindOf(step), ...times, failed: null, action: null })
    if (step.fault !== undefined) this.liveFaults.adopt(step.fault, atNs)
    if (step.heal !== undefined) this.liveFaults.acceptRepair(step.heal, atNs)
    if ((step.fault ?? step.start) === undefined) return
    this.#firstDisturbedNs ??= atNs
    this.#main.disturbedNs = atNs
  }

  wasTaken({ at }: LeafStep): boolean {
    return this.#taken.has(at)
  }

  /** Returns a function that lists the unmet conditions of an event since the latest fault or command. */
  checkFor(event: AwaitedEvent): () => Promise<readonly string[]> {
    return this.#events.checkFor(event, this.#main.before, this.#main.disturbedNs)
  }

  /**
   * Attempts every rollback step, regardless of earlier failures and of Ctrl-C.
   * @param lost aborted when the world lock is lost
   */
  async rollback(lost: AbortSignal = new AbortController().signal): Promise<readonly Failure[]> {
    const { runbook, collector, hosts } = this.#context
    const branch: Branch = { ...this.#main, signal: lost, rollingBack: true, followsFault: false }
    const failures: Failure[] = []
    for (const leaf of rollbackLeaves(runbook)) {
      // After the loss of a host, skip the steps that would only wait for it.
      const waits = (leaf.step.hold ?? leaf.step['wait-for'] ?? leaf.step.action) !== undefined
      branch.signal = waits ? AbortSignal.any([lost, hosts.signal]) : lost
      await this.#perform(leaf, branch).catch(async (error: unknown) => {
        // Only the loss of the world lock or of a host interrupts a rollback.
        if (error instanceof Interrupted) failures.push({ reason: error.message, isSystemAtFault: false })
        else failures.push(await collector.clock.failureOf(error))
      })
    }
    return failures
  }

  /** @throws StepFailed, Interrupted */
  async #perform(leaf: LeafStep, branch: Branch, label?: string): Promise<void> {
    const { listener, collector, redact, progress, runbook } = this.#context
    const { at } = leaf
    if (leaf.step.skipped === needsLoad) return
    const step = redactStep(leaf.step, redact)
    const skipped = whySkipped(step, runbook)
    using _turn = mayDisturb(step) || step.heal !== undefined ? await this.quietTime.interrupt() : undefined
    throwIfInterrupted(branch.signal)
    const title = branch.rollingBack ? `Rollback: ${titleOf(step)}` : titleOf(step)
    const fromNs = (await collector.clock.now()).atNs
    let failed: string | null = null
    let action = skipped === undefined ? (step.action?.kind ?? null) : null
    const [load] = collector.loads
    const latestSample = () => collector.samples.findLast(belongsTo(load.dataSet.name))
    const position = label ?? describePosition(branch.rollingBack ? rollbackLeaves(runbook) : methodLeaves(runbook), at)
    const readStatus = trackStepStatus(step, position, load, collector.clock, latestSample, this.countedAreas)
    const isFirst = this.#firstDisturbedNs === null && !branch.rollingBack && skipped === undefined
    try {
      if (skipped === undefined && !branch.rollingBack && mayDisturb(step)) await this.judge.readBeforeStep(step)
      if (isFirst && !runbook.case?.isAtRest) await this.baseline.beforeStep(step, branch.signal)
      listener.began(at)
      if (step.notes !== undefined && skipped === undefined) progress.announce?.(`${title}: ${step.notes}`)
      await progress.step(
        skipped === undefined ? title : `${title} (skipped)`,
        async (note) => {
          const noteBoth: Note = (text) => {
            note(text)
            listener.noted(at, text)
          }
          if (skipped !== undefined) noteBoth(`skipped: ${skipped}`)
          else if (await this.#isRedundant(leaf, branch, noteBoth)) action = null
          else await this.#do(leaf, branch, noteBoth)
        },
        readStatus,
      )
      if (skipped === undefined) branch.followsFault = step.fault !== undefined
    } catch (error) {
      const location = error instanceof TargetUnresolved ? this.#context.locations?.[at] : undefined
      failed = location === undefined ? messageOf(error) : `${location}: ${messageOf(error)}`
      throw error instanceof Interrupted ? error : new StepFailed(`${title}: ${failed}`, { cause: error })
    } finally {
      const toNs = (await collector.clock.now()).atNs
      this.#taken.set(at, {
        at,
        title: step.hold !== undefined && this.#context.finish?.aborted ? 'Hold until the user ended the drill' : title,
        kind: step.exec?.['loses-host'] === undefined ? kindOf(step) : 'fault',
        fromNs: (this.#startedNs.get(at) ?? fromNs).toString(),
        toNs: toNs.toString(),
        failed,
        action,
        ...this.#commands.get(at),
        ...(skipped === undefined ? {} : { skipped }),
      })
      listener.ended(at, failed, skipped !== undefined)
    }
  }

  /** Whether to skip a command whose target is already primary. Applies to rollbacks and single-region failbacks. */
  async #isRedundant({ at, step }: LeafStep, branch: Branch, note: Note): Promise<boolean> {
    const { action } = step
    if (action === undefined) return false
    const hasOneRegion = this.#context.runbook.topology.regions.length === 1
    if (!branch.rollingBack && !(action.kind === 'failback' && hasOneRegion)) return false
    const reason = await explainRedundancy(this.#context.world, await this.#commandOf(at, action))
    if (reason !== null) note(`skipped: ${reason}`)
    return reason !== null
  }

  async #commandOf(at: string, action: ActionSpec): Promise<OperatorCommand> {
    const command = await resolveCommand(this.#context.world, action, this.scopeOf(at).choose)
    this.#commands.set(at, { command: { kind: command.kind, to: command.to } })
    return command
  }

  /** Waits for all commands with `wait: false`, and extends their steps so that new epochs are attributed to them. */
  async waitForCommands(): Promise<void> {
    for (const { at, answered } of this.#pendingCommands) {
      const { failed, atNs } = await answered
      const step = this.#taken.get(at)
      if (step !== undefined) this.#taken.set(at, { ...step, failed, toNs: atNs.toString() })
    }
  }

  /** Keeps the load running while a rule is pending. @throws Interrupted */
  async waitForVerdict(note: Note): Promise<void> {
    // An app that is still recovering must not be given more to do.
    if ((await this.judge.check(findUnsteadyAreas)).length === 0) await this.#context.collector.raiseRate()
    await this.judge.waitForVerdict({ signal: this.#context.signal, note })
  }

  get changes(): Changes {
    const steps = [...this.#taken.values()]
    return { faults: this.liveFaults, steps, disturbedNs: this.#main.disturbedNs }
  }

  /**
   * Sends the current traffic overrides, or `wanted`, to the steering agents that lack them, for example because they
   * were down. Does nothing unless a traffic step has run.
   */
  async syncTraffic(note: Note, wanted?: Overrides): Promise<void> {
    const current = await this.#overrides
    if (current !== null)
      (await convergeOverrides(this.#context.world, wanted ?? current)).left.forEach((line) => note(line))
  }

  async #moveTraffic(
    { at, step }: LeafStep,
    stated: TrafficCommand<string>,
    branch: Branch,
    note: Note,
  ): Promise<void> {
    const { world, collector } = this.#context
    await this.#beforeDisturbance(branch, branch.isUnsettled)
    const command = await resolveRegions(this.scopeOf(at), stated)
    const { kind, from: region, percent = kind === 'drain' ? 100 : 0 } = command
    this.#commands.set(at, { traffic: { region, percent } })
    const begin = async () => this.#startedNs.set(at, await collector.note(kind, titleOf(step), { ...command }))
    const previous = this.#overrides
    const moved = previous.then(() => moveTraffic(world, command, begin))
    this.#overrides = moved.then(({ overrides }) => overrides).catch(() => previous)
    const { summary } = await moved
    branch.disturbedNs = await collector.note('answered', summary)
    note(summary)
  }

  async #do(leaf: LeafStep, branch: Branch, note: Note): Promise<void> {
    const { at, step } = leaf
    const { exec, http, start, 'wait-for': awaited } = step
    if (branch.afterPlan !== undefined) await requireReachableTarget(this.scopeOf(at), step, this.faults)
    if (!branch.rollingBack) await this.judge.readBeforeEachStep(step)
    const traffic = trafficCommandOf(step)
    if (traffic !== undefined) await this.#moveTraffic(leaf, traffic, branch, note)
    if ((exec ?? http ?? start) !== undefined) await this.#runCustom(leaf, branch, note)
    await this.survivors.beforeStep(leaf, this.#context)
    if (step.hold !== undefined) {
      if (step.until === undefined) await hold(step.hold, branch.signal, this.#context.finish)
      else if (step.until === 'measured') await this.judge.waitForRules('fault', step.hold, { ...branch, note })
      else await this.#events.holdUntilRecovered(step.hold, { ...branch, note }, this.liveFaults.failover)
    }
    if (step.fault !== undefined) await this.#inject(leaf, branch, note)
    if (step.fence !== undefined) await this.#fence(leaf, step.fence, branch)
    if (awaited?.event !== undefined) await this.#waitFor(awaited.event, awaited.within, branch, note)
    else if (awaited !== undefined) await this.#probes.wait(leaf, branch.signal, note)
    if (step.note !== undefined) await this.#context.collector.note('note', this.#context.redact(step.note))
    if (step.manual !== undefined) await this.#runManual(at, step.manual, branch, note)
    if (step.action?.wait === true) await this.#runCommand(at, step.action, branch, note)
    if (step.action?.wait === false) await this.#startCommand(at, step.action, branch, note)
    if (step.heal !== undefined) {
      await this.liveFaults.heal(step.heal, note)
      await this.syncTraffic(note)
      if (!branch.rollingBack && this.#context.runbook.traits?.hasLightLoad) await this.#context.collector.raiseRate()
      this.#events.expectOnset(null)
      branch.isUnsettled = false
      if (branch.rollingBack && !this.liveFaults.isKnown(step.heal)) note('skipped: the fault was not injected')
    }
  }

  async #fence({ at, step }: LeafStep, name: string, branch: Branch): Promise<void> {
    const { collector } = this.#context
    await this.#beforeDisturbance(branch, branch.isUnsettled)
    const { from: region } = await resolveRegions(this.scopeOf(at), { kind: 'drain', from: name })
    this.#startedNs.set(at, await collector.note('fence', titleOf(step), { region }))
    using _stops = this.liveFaults.expectStops(collector.clock)
    const kill = await fenceRegion(containersOf(this.scopeOf(at)), region, branch.signal)
    if (branch.afterPlan === undefined) await kill()
    else branch.afterPlan.defer(kill)
  }

  async #runManual(at: string, instruction: string, branch: Branch, note: Note): Promise<void> {
    const { collector, world, redact } = this.#context
    const { atNs } = await collector.clock.now()
    // Record the current primary, because the person may cause a failover. If they are responding to a fault, keep the
    // state from before that fault.
    if (!branch.isUnsettled) branch.before = await this.#events.readBaseline(branch.before)
    const confirmedBy = await confirmManualStep(this.#context, redact(instruction), branch.signal)
    if (confirmedBy === undefined) return note('skipped by --skip-manual')
    this.#commands.set(at, { confirmedBy })
    branch.disturbedNs = (await collector.clock.now()).atNs
    if (world.topology.hasScriptedFaults) this.#events.expectOnset(atNs, policy.stableRecoveryMs)
  }

  /** Records the state against which the disturbance is measured. */
  async #beforeDisturbance(branch: Branch, keepsBaseline: boolean): Promise<void> {
    const { collector } = this.#context
    if (!branch.rollingBack) this.#firstDisturbedNs ??= (await collector.clock.now()).atNs
    if (!keepsBaseline) branch.before = await this.#events.readBaseline(branch.before)
    branch.disturbedNs = (keepsBaseline ? await collector.clock.now() : branch.before).atNs
    branch.isUnsettled = true
  }

  async #runCustom(leaf: LeafStep, branch: Branch, note: Note): Promise<void> {
    const { at, step } = leaf
    const { world, collector, redact, hosts } = this.#context
    const host = step.exec?.['loses-host']
    await this.#beforeDisturbance(branch, host === undefined ? branch.isUnsettled : branch.followsFault)
    // With scripted faults, a script can cause an outage just like a fault, so it is refused while a fault is
    // unhealed. A rollback step is exempt, because it repairs the system.
    const isLikeFault = world.topology.hasScriptedFaults && !branch.rollingBack
    if (isLikeFault) await requireNoUnhealedFault(world, branch.signal)
    const custom = await prepareCustomStep(this.scopeOf(at), step, execToolsOf(this.#context, leaf))
    if (branch.afterPlan === undefined) await startBurst(world, collector.loads, branch.followsFault)
    const [kind, title, detail] = [kindOf(step), titleOf(redactStep(step, redact)), { at, target: custom.target }]
    this.#startedNs.set(at, await collector.note(kind, title, detail))
    hosts.allowReturn()
    const verifyLoss = host === undefined ? null : hosts.expectLoss(host, this.#startedNs.get(at)!)
    const { output, failed } = await runCustomStep(custom, redact, branch.signal)
    const summary = summarizeCustomStep(custom.target, output, failed)
    // Writes that were acked while the step ran do not show recovery.
    branch.disturbedNs = await collector.note(`${kind}-ended`, summary, { ...detail, output })
    throwIfInterrupted(branch.signal)
    if (failed !== null) throw new StepFailed(summary)
    // A cloud API returns before it acts, so later waits must first see the effect. Any effect since the drill's first
    // disturbance counts, because this script may only be cleaning up after an earlier one.
    if (isLikeFault && (step.http === undefined || canChangeState(step.http)))
      this.#events.expectOnset(this.#firstDisturbedNs, policy.stableRecoveryMs)
    if (verifyLoss) branch.disturbedNs = await verifyLoss(branch.signal, note)
    note(summary)
  }

  async #inject({ at, step }: LeafStep, branch: Branch, note: Note): Promise<void> {
    await this.#beforeDisturbance(branch, branch.followsFault)
    const { world, choose } = this.scopeOf(at)
    const roles = hasRole(step.fault!) ? await readRoles(world) : { members: [] }
    const spec = resolveTarget(world.topology, step.fault!, roles, choose)
    if (spec.for !== undefined) this.survivors.readBefore(spec.for)
    if (!spec.background) await startBurst(world, this.#context.collector.loads, branch.followsFault)
    const members = describeMembers(world.topology, spec.target, roles)
    const faultStep = faultStepOf(step, this.#context, this.judge, { ...branch, note })
    const onset = await this.liveFaults.inject(spec, note, step.fault!.target, members, faultStep)
    if (step.until === 'measured' && this.#context.runbook.traits?.hasLightLoad)
      await this.#context.collector.raiseRate()
    // Writes acked during the injection do not show recovery.
    branch.disturbedNs = onset.lastNs
    if (spec.kind === 'command' && !spec.background) this.#events.expectOnset(onset.firstNs)
  }

  async #waitFor(event: AwaitedEvent, withinMs: number, branch: Branch, note: Note): Promise<void> {
    const { collector } = this.#context
    if (branch.rollingBack && branch.disturbedNs === 0n && requiresDisturbance.has(event))
      return note('skipped: no fault or operator command could have caused this event')
    const failure = await this.#events.waitFor(event, withinMs, { ...branch, note })
    if (failure !== null) throw new StepFailed(failure)
    if (settling.has(event)) branch.isUnsettled = false
    note(`reached ${event}`)
    await collector.note(event, `the harness observed ${event}`)
  }

  async #startCommand(at: string, action: ActionSpec, branch: Branch, note: Note): Promise<void> {
    const { collector } = this.#context
    await this.#beforeDisturbance(branch, false)
    const commandSent = Promise.withResolvers<void>()
    const answer = async (): Promise<{ readonly failed: string | null; readonly atNs: bigint }> => {
      const failed = await this.#sendCommand(at, action, branch, note, commandSent.resolve)
        .then(() => null)
        .catch((error: unknown) => messageOf(error))
      commandSent.resolve()
      const atNs = await collector.note(
        'answered',
        failed ?? `the ${action.kind} ${action.outcomes === undefined ? 'completed' : 'ended'}`,
      )
      return { failed, atNs }
    }
    this.#pendingCommands.push({ at, answered: answer() })
    await commandSent.promise
  }

  async #runCommand(at: string, action: ActionSpec, branch: Branch, note: Note): Promise<void> {
    await this.#beforeDisturbance(branch, false)
    await this.#sendCommand(at, action, branch, note)
    branch.isUnsettled = false
  }

  /** @param onSent called when the command is sent */
  async #sendCommand(
    at: string,
    action: ActionSpec,
    branch: Branch,
    note: Note,
    onSent: () => void = () => {},
  ): Promise<void> {
    const { world, collector, runbook } = this.#context
    const stack = stackOfWorld(world)
    if (stack.operate === undefined)
      throw new StepFailed(`this stack has no ${action.kind} command; use an exec or http step`)
    if (action.kind === 'failover') await startBurst(world, collector.loads, branch.followsFault)
    const progress = new Map<string, CommandProgress>()
    this.#commandProgress.set(at, progress)
    this.#startedNs.set(at, branch.disturbedNs)
    // A shipped stack announces the containers that it stops.
    using _stops = hasPods(world.topology) ? this.liveFaults.expectStops(collector.clock) : undefined
    const command = { ...(await this.#commandOf(at, action)), isLastMove: isLastDisturbance(runbook, at) }
    const recorder = recordCommand(collector, action.kind, progress, (sentNs) => {
      branch.disturbedNs = sentNs
      this.#startedNs.set(at, sentNs)
      onSent()
    })
    const listener = { ...recorder, signal: branch.signal, report: note, compareData: this.judge.readDuringStop }
    if (action.kind !== 'failover' || runbook.failover === undefined)
      return await stack.operate(world, command, listener)
    // Unlike the method's, the plan's traffic steps are not undone at the end of the drill.
    const overrides = this.#overrides
    try {
      await runRecoveryPlan(this.#context, branch, listener, this.#do.bind(this))
    } finally {
      this.#overrides = overrides
    }
  }
}
