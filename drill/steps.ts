// Executes a runbook's method and rollback, and records the start and end time of each step.
import type { Check, FaultRecord } from '#protocol/journal.ts'
import type { Operation } from '#protocol/operation.ts'
import type { ActionSpec, AwaitedEvent, Runbook, SingleStep } from '#protocol/runbook.ts'
import type { FaultSpec } from '#protocol/faults.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import {
  selectDataSetsToMove,
  moveDestination,
  isMoveRedundant,
  type Move,
  movePrimaries,
  type MoveWatcher,
} from '#world/view/moves.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { messageOf } from '#runtime/message-of.ts'
import type { Collector } from './collector.ts'
import {
  currentPrimary,
  failoverComplete,
  highestEpoch,
  unmetHealthConditions,
  acceptsWrites,
  type ControllersView,
} from '#world/view/conditions.ts'
import { LiveFaults } from './live-faults.ts'
import { formatMs } from '#runbook/objectives.ts'
import type { ExecutedStep } from '#measure/record/record.ts'
import type { Failure } from '#runtime/failure.ts'
import { branchesOf, methodLeaves, rollbackLeaves, type LeafStep } from '#runbook/method.ts'
import { runBranches, type Progress } from './progress.ts'
import { trackStepStatus } from './step-status.ts'
import { unmetSteadyStateConditions, type PendingOperationCounter } from './steadiness.ts'
import { kindOf, titleOf } from '#runbook/titles.ts'
import { unmetConditionsAcrossDataSets } from '#world/view/by-data-set.ts'
import { readControllersView, readWorldView } from '#world/view/view-world.ts'
import {
  Interrupted,
  toInterruptedError,
  pause,
  throwIfInterrupted,
  waitUntil,
  retryUntilSuccess,
} from '#runtime/wait.ts'

/** An operator command that the method did not wait for. `at` is the step's path in the runbook. */
interface PendingCommand {
  readonly at: string
  readonly answered: Promise<{ readonly failed: string | null; readonly atNs: bigint }>
}

/** Start time, end time and error of an operator command for one data set. Each is null until it occurs. */
type CommandProgress = { fromNs: string | null; toNs: string | null; failed: string | null }
const notStarted: CommandProgress = { fromNs: null, toNs: null, failed: null }

/** Skips the remaining method steps. The drill still rolls back, heals and reports. */
export class StepFailed extends Error {
  override readonly name = 'StepFailed'
}

/** A health check makes seven requests per region, and competes with the region that is starting. */
const resyncPollMs = 750
const steadyWithinMs = 30_000
/** Events that require an earlier fault or operator command. */
const requiresDisturbance: ReadonlySet<AwaitedEvent> = new Set(['failover-complete', 'suspected'])
/** Long enough for the WAN to recover from an external restart. */
const answersWithinMs = 30_000
type Note = (text: string) => void

/** Receives step progress. `at` is the step's path, e.g. `method[2]`. */
export interface StepsWatcher {
  began(at: string): void
  noted(at: string, note: string): void
  ended(at: string, failed: string | null): void
}

/** State of one sequence of steps. `wait-for` considers only events after the branch's latest disturbance. */
interface Branch {
  readonly progress: Progress
  readonly signal: AbortSignal
  /** During a rollback, a command is skipped if its target region is already primary. */
  readonly rollingBack: boolean
  /**
   * Each data set's epoch, and the time, before the latest operator command or run of consecutive faults. The first
   * fault of a run can trigger a failover before the last one is injected.
   */
  before: { readonly epochs: readonly number[]; readonly atNs: bigint }
  /** Time of the latest fault or operator command. */
  disturbedNs: bigint
  /** True if the previous step was a fault. */
  followsFault: boolean
}

export interface MonitoredDataSet {
  readonly world: RunningWorld
  /** The runbook with only this data set's part of the load. */
  readonly runbook: Runbook
  readonly collector: Collector
  /** Epoch at the start of the drill, or 0 if unknown. */
  readonly epochBefore: number
}

/** The inherited fields describe the first data set, whose collector records all harness events. */
export interface StepsContext extends MonitoredDataSet {
  readonly others: readonly MonitoredDataSet[]
  readonly drill: string
  readonly progress: Progress
  /** `from` describes the source of the answer, e.g. "from the dashboard". */
  readonly approve: (
    question: string,
    signal: AbortSignal,
  ) => Promise<{ readonly approved: boolean; readonly from: string }>
  readonly signal: AbortSignal
  readonly watcher: StepsWatcher
}

export class StepRunner {
  readonly #context: StepsContext
  readonly #taken = new Map<string, ExecutedStep>()
  readonly #faults: LiveFaults
  readonly #pendingCommands: PendingCommand[] = []
  /** Progress of each operator command, by step path and then by data set. */
  readonly #commandProgress = new Map<string, ReadonlyMap<string, CommandProgress>>()
  #disturbed = false
  /** State of the method's main branch. The rollback inherits it, so that it can wait for effects of the method. */
  #last: Pick<Branch, 'before' | 'disturbedNs'>

  constructor(context: StepsContext) {
    this.#context = context
    this.#faults = new LiveFaults(context)
    this.#last = { before: { epochs: this.#all.map((each) => each.epochBefore), atNs: 0n }, disturbedNs: 0n }
  }

  get faults(): readonly FaultRecord[] {
    return this.#faults.records
  }

  get #all(): readonly MonitoredDataSet[] {
    return [this.#context, ...this.#context.others]
  }

  /** The executed steps, ordered by start time. */
  get taken(): readonly ExecutedStep[] {
    return this.takenFor(this.#context.world.dataSet.name)
  }

  /** The executed steps for one data set. A command that did not apply to it has `action: null`. */
  takenFor(dataSet: string): readonly ExecutedStep[] {
    return [...this.#taken.values()]
      .map((each) => this.#takenBy(each, dataSet))
      .toSorted((left, right) => (BigInt(left.fromNs) < BigInt(right.fromNs) ? -1 : 1))
  }

  #takenBy(step: ExecutedStep, dataSet: string): ExecutedStep {
    const ordered = this.#commandProgress.get(step.at)
    if (ordered === undefined || this.#context.others.length === 0) return step
    const own = ordered.get(dataSet)
    // The command and any failure concern other data sets.
    if (own === undefined) return { ...step, action: null, failed: null }
    const { fromNs, toNs, failed } = own
    return { ...step, fromNs: fromNs ?? step.fromNs, toNs: toNs ?? step.toNs, failed }
  }

  /** @throws StepFailed, Interrupted */
  async method(): Promise<void> {
    const { runbook, progress, signal } = this.#context
    const main: Branch = { progress, signal, rollingBack: false, followsFault: false, ...this.#last }
    this.#last = main
    const leaves = methodLeaves(runbook)
    for (const [index, step] of runbook.method.entries()) {
      const branches = branchesOf(step, ['method', index])
      const leaf = leaves.find((each) => each.at === `method[${index}]`)
      if (branches.length > 0) await this.#runParallel(branches, main)
      else if (leaf !== undefined) await this.#perform(leaf, main)
    }
    throwIfInterrupted(signal)
  }

  /**
   * Attempts every rollback step, regardless of earlier failures and of Ctrl-C.
   * @param lost aborted when the world lock is lost
   */
  async rollback(lost: AbortSignal = new AbortController().signal): Promise<readonly Failure[]> {
    const { runbook, progress, collector } = this.#context
    const { before, disturbedNs } = this.#last
    const branch: Branch = { progress, signal: lost, rollingBack: true, followsFault: false, before, disturbedNs }
    const failures: Failure[] = []
    for (const leaf of rollbackLeaves(runbook))
      await this.#perform(leaf, branch).catch(async (error: unknown) => {
        // Only the loss of the world lock interrupts a rollback.
        const isLost = error instanceof Interrupted
        failures.push(isLost ? { reason: error.message, isExcused: true } : await collector.clock.failureOf(error))
      })
    return failures
  }

  /**
   * If a branch fails, the others continue, because they may repair what it broke. A denied approval, Ctrl-C or an
   * abort condition stops all branches.
   */
  async #runParallel(branches: readonly (readonly LeafStep[])[], main: Branch): Promise<void> {
    throwIfInterrupted(main.signal)
    const failures: unknown[] = []
    const stopping = new AbortController()
    const signal = AbortSignal.any([main.signal, stopping.signal])
    const copies = branches.map((): Branch => ({ ...main, signal }))
    await runBranches(
      main.progress,
      branches.map((leaves, index) => async (progress) => {
        const own = Object.assign(copies[index] ?? { ...main, signal }, { progress })
        try {
          for (const leaf of leaves) await this.#perform(leaf, own)
        } catch (error) {
          failures.push(error)
          if (error instanceof Interrupted) stopping.abort(error)
        }
      }),
    )
    const disturbed = copies.filter((each) => each.disturbedNs > main.disturbedNs)
    const [first] = disturbed.toSorted((left, right) => (left.before.atNs < right.before.atNs ? -1 : 1))
    if (first !== undefined) main.before = first.before
    for (const { disturbedNs } of disturbed) if (disturbedNs > main.disturbedNs) main.disturbedNs = disturbedNs
    main.followsFault = copies.every((each) => each.followsFault)
    const interrupted = failures.find((each) => each instanceof Interrupted)
    if (interrupted !== undefined) throw interrupted
    if (failures.length > 0)
      throw new StepFailed(failures.map((each) => (each instanceof Error ? each.message : String(each))).join('; '))
  }

  /** @throws StepFailed, Interrupted */
  async #perform({ at, step }: LeafStep, branch: Branch): Promise<void> {
    const { watcher, collector } = this.#context
    throwIfInterrupted(branch.signal)
    const title = branch.rollingBack ? `Rollback: ${titleOf(step)}` : titleOf(step)
    const fromNs = (await collector.clock.now()).atNs
    let failed: string | null = null
    let action = step.action?.kind ?? null
    watcher.began(at)
    // A changing status line would overwrite the approval prompt.
    const readStatus = step.approve === undefined ? trackStepStatus(step, collector) : undefined
    try {
      await branch.progress.step(
        title,
        async (note) => {
          const noteBoth: Note = (text) => {
            note(text)
            watcher.noted(at, text)
          }
          if (step.notes !== undefined) note(step.notes)
          if (await this.#isRedundant(step, branch, noteBoth)) action = null
          else await this.#do({ at, step }, branch, noteBoth)
        },
        readStatus,
      )
      branch.followsFault = step.fault !== undefined
    } catch (error) {
      failed = messageOf(error)
      throw error instanceof Interrupted ? error : new StepFailed(`${title}: ${failed}`)
    } finally {
      const toNs = (await collector.clock.now()).atNs
      this.#taken.set(at, {
        at,
        title,
        kind: kindOf(step),
        // Use the time at which the command was sent. The steady-state check before it takes seconds.
        fromNs: (action !== null && branch.disturbedNs > fromNs ? branch.disturbedNs : fromNs).toString(),
        toNs: toNs.toString(),
        failed,
        action,
      })
      watcher.ended(at, failed)
    }
  }

  /** Whether to skip a command whose target is already primary. Applies to rollbacks and single-region failbacks. */
  async #isRedundant(step: SingleStep, branch: Branch, note: Note): Promise<boolean> {
    const { action } = step
    if (action === undefined) return false
    const hasOneRegion = this.#context.runbook.topology.regions.length === 1
    if (!branch.rollingBack && !(action.kind === 'failback' && hasOneRegion)) return false
    const worlds = this.#worldsOf(action)
    const move = moveOf(action)
    if (!(await isMoveRedundant(worlds, move))) return false
    note(
      `skipped: region ${[...new Set(worlds.map((world) => moveDestination(move, world)))].join(', ')} is already primary`,
    )
    return true
  }

  #worldsOf({ 'data-set': named }: ActionSpec): readonly RunningWorld[] {
    return this.#all.map(({ world }) => world).filter(({ dataSet }) => dataSet.name === (named ?? dataSet.name))
  }

  /** Waits for all commands with `wait: false`, and extends their steps so that new epochs are attributed to them. */
  async waitForCommands(): Promise<void> {
    for (const { at, answered } of this.#pendingCommands) {
      const { failed, atNs } = await answered
      const step = this.#taken.get(at)
      if (step !== undefined) this.#taken.set(at, { ...step, failed, toNs: atNs.toString() })
    }
  }

  /** Starts monitoring the world for external faults. */
  startWatching(): Promise<void> {
    return this.#faults.start()
  }

  /** @returns a check of whether monitoring had gaps */
  stopWatching(): Promise<Check> {
    return this.#faults.stop()
  }

  /** Heals this drill's remaining faults, newest first. @returns one message per failure */
  healRest(note: Note): Promise<readonly string[]> {
    return this.#faults.healRest(note)
  }

  async #do({ at, step }: Pick<LeafStep, 'at' | 'step'>, branch: Branch, note: Note): Promise<void> {
    if (step.hold !== undefined) await pause(step.hold, branch.signal)
    if (step.fault !== undefined) await this.#inject(step.fault, branch, note)
    if (step['wait-for'] !== undefined)
      await this.#waitFor(step['wait-for'].event, step['wait-for'].within, branch, note)
    if (step.approve !== undefined) await this.#approve(step.approve, branch)
    if (step.action?.wait === true) await this.#runCommand(at, step.action, branch, note)
    if (step.action?.wait === false) await this.#startCommand(at, step.action, branch, note)
    if (step.heal !== undefined) {
      await this.#faults.heal(step.heal, note)
      if (branch.rollingBack && !this.#faults.isKnown(step.heal)) note('skipped: the fault was not injected')
    }
  }

  async #approve(question: string, { signal }: Branch): Promise<void> {
    const { approve, collector } = this.#context
    const answer = await approve(question, signal).catch((error: unknown) => {
      throw signal.aborted ? toInterruptedError(signal) : error
    })
    throwIfInterrupted(signal)
    await collector.note('approval', `${question} ${answer.approved ? 'Yes' : 'No'}, ${answer.from}`)
    if (!answer.approved) throw new Interrupted(`not approved (${answer.from})`)
  }

  /** Waits for steady state before the first fault or command, so that results reflect it alone. Records the epochs. */
  async #beforeDisturbance(branch: Branch, followsFault: boolean, note: Note): Promise<void> {
    const { runbook, collector } = this.#context
    if (!this.#disturbed && !branch.rollingBack) {
      const missing = await waitUntil(() => this.#unmetSteadyStateConditions(null), steadyWithinMs, branch.signal, note)
      if (missing.length > 0) throw new StepFailed(`no steady state before the first fault: ${missing.join('; ')}`)
      this.#disturbed = true
    }
    // Query the controllers only if needed, because it takes seconds when a region is down.
    const needsEpochs = methodLeaves(runbook).some(({ step }) => step['wait-for']?.event === 'failover-complete')
    // Fall back on collected events if no controller responds.
    const known = this.#all.map((each, index) => highestTaken(each.collector, branch.before.epochs[index] ?? 0))
    const epochs =
      needsEpochs && !followsFault
        ? await Promise.all(
            this.#all.map(async ({ world }, index) => {
              const view = (): Promise<ControllersView> => readControllersView(world)
              return highestEpoch(
                await retryUntilSuccess(view, answersWithinMs, branch.signal, note),
                known[index] ?? 0,
              )
            }),
          )
        : known
    branch.disturbedNs = (await collector.clock.now()).atNs
    if (!followsFault) branch.before = { epochs, atNs: branch.disturbedNs }
  }

  async #unmetSteadyStateConditions(disturbedNs: bigint | null): Promise<readonly string[]> {
    const missing = await Promise.all(this.#all.map((each) => this.#unsteadyIn(each, disturbedNs)))
    return missing.flat()
  }

  async #unsteadyIn({ collector, runbook }: MonitoredDataSet, disturbedNs: bigint | null): Promise<readonly string[]> {
    // Read the time first. Catching up takes seconds when hosts are down, and misses operations completed meanwhile.
    const { atNs: nowNs } = await collector.clock.now()
    await collector.catchUp()
    const endedSince = (ns: bigint): readonly Operation[] => collector.endedSince(ns)
    const hangingIn: PendingOperationCounter = (...span) => collector.hangingIn(...span)
    return unmetSteadyStateConditions({ endedSince, hangingIn, runbook, nowNs, disturbedNs })
  }

  async #inject(spec: FaultSpec, branch: Branch, note: Note): Promise<void> {
    await this.#beforeDisturbance(branch, branch.followsFault, note)
    const effect = await this.#faults.inject(spec, note)
    // Writes acked during the injection do not show recovery.
    if (effect !== null) branch.disturbedNs = effect.lastNs
  }

  async #waitFor(event: AwaitedEvent, withinMs: number, branch: Branch, note: Note): Promise<void> {
    const { world, collector } = this.#context
    if (branch.rollingBack && branch.disturbedNs === 0n && requiresDisturbance.has(event))
      return note('skipped: no fault or operator command could have caused this event')
    const checks: Readonly<Record<AwaitedEvent, () => Promise<readonly string[]>>> = {
      'failover-complete': async () => {
        const views = await Promise.all(this.#all.map((each) => readControllersView(each.world)))
        const { epochs } = branch.before
        if (!views.some((view, index) => failoverComplete(view, epochs[index] ?? 0)))
          return [`no epoch above ${epochs.join(', ')} is active`]
        if (views.length === 1) return []
        // Other data sets may also be affected and still be failing over.
        const writable = await Promise.all(
          this.#all.map(async (each) => acceptsWrites(await readWorldView(each.world))),
        )
        const idle = this.#all.filter((_, index) => writable[index] === false)
        return idle.map((each) => `no region accepts writes for ${each.world.dataSet.name}`)
      },
      suspected: async () => {
        await this.#catchUp()
        const events = this.#all.flatMap((each) => each.collector.events)
        return events.some(({ kind, atNs }) => kind === 'suspect' && BigInt(atNs) >= branch.before.atNs)
          ? []
          : ['no controller suspects the primary']
      },
      'write-acked': async () => {
        await this.#catchUp()
        return this.#all.every((each) => wasAckedSince(each.collector, branch.disturbedNs))
          ? []
          : ['no new write has been acked']
      },
      'home-primary': () => unmetConditionsAcrossDataSets(world, missingForHome),
      resynced: () =>
        unmetConditionsAcrossDataSets(world, async (view) => unmetHealthConditions(await readWorldView(view))),
      steady: () => this.#unmetSteadyStateConditions(branch.disturbedNs),
    }
    // Keep polling after an error, because the host may recover before the timeout.
    const poll = async (): Promise<readonly string[]> =>
      checks[event]().catch((error: unknown) => {
        if (error instanceof Interrupted) throw error
        return [messageOf(error)]
      })
    const missing = await waitUntil(
      poll,
      withinMs,
      branch.signal,
      note,
      event === 'resynced' ? resyncPollMs : undefined,
    )
    if (missing.length > 0) throw new StepFailed(`timed out after ${formatMs(withinMs)}: ${missing.join('; ')}`)
    await collector.note(event, `the harness observed ${event}`)
  }

  async #catchUp(): Promise<void> {
    await Promise.all(this.#all.map(({ collector }) => collector.catchUp()))
  }

  async #startCommand(at: string, action: ActionSpec, branch: Branch, note: Note): Promise<void> {
    const { collector } = this.#context
    await this.#beforeDisturbance(branch, false, note)
    const commandSent = Promise.withResolvers<void>()
    const answer = async (): Promise<{ readonly failed: string | null; readonly atNs: bigint }> => {
      const failed = await this.#sendCommand(at, action, branch, note, commandSent.resolve)
        .then(() => null)
        .catch((error: unknown) => messageOf(error))
      commandSent.resolve()
      const atNs = await collector.note('answered', failed ?? `the ${action.kind} completed`)
      return { failed, atNs }
    }
    this.#pendingCommands.push({ at, answered: answer() })
    await commandSent.promise
  }

  async #runCommand(at: string, action: ActionSpec, branch: Branch, note: Note): Promise<void> {
    await this.#beforeDisturbance(branch, false, note)
    await this.#sendCommand(at, action, branch, note)
  }

  /** @param onSent called once a responsive controller has been found and the command is sent */
  async #sendCommand(
    at: string,
    action: ActionSpec,
    branch: Branch,
    note: Note,
    onSent: () => void = () => {},
  ): Promise<void> {
    const move = moveOf(action)
    const concerned = await selectDataSetsToMove(this.#worldsOf(action), move)
    const progress = new Map(
      concerned.map(({ dataSet }): [string, CommandProgress] => [dataSet.name, { ...notStarted }]),
    )
    this.#commandProgress.set(at, progress)
    const { collector, others } = this.#context
    const watcher: MoveWatcher = {
      signal: branch.signal,
      report: note,
      onSend: async (world) => {
        const of = others.length === 0 ? '' : ` of ${world.dataSet.name}`
        const reason = `${action.kind}${of} to ${moveDestination(move, world) ?? 'the best candidate'}`
        branch.disturbedNs = await collector.note('ordered', reason)
        Object.assign(progress.get(world.dataSet.name) ?? {}, { fromNs: branch.disturbedNs.toString() })
        onSent()
      },
      ended: async (world, failed) => {
        const toNs = (await collector.clock.now()).atNs.toString()
        Object.assign(progress.get(world.dataSet.name) ?? {}, { toNs, failed })
      },
    }
    await movePrimaries(concerned, move, watcher).catch((error: unknown) => {
      throw error instanceof EnvironmentError ? new StepFailed(error.message) : error
    })
  }
}

function moveOf({ kind, to, 'accept-data-loss': acceptDataLoss }: ActionSpec): Move {
  return { kind, to: to ?? null, acceptDataLoss }
}

async function missingForHome(world: RunningWorld): Promise<readonly string[]> {
  const primary = currentPrimary(await readControllersView(world))
  const { home } = world.topology
  return primary === home ? [] : [`${primary ?? 'no region'} is primary, home is ${home}`]
}

function highestTaken({ events }: Collector, known: number): number {
  return events.reduce(
    (highest, { kind, epoch = 0 }) => (kind === 'epoch-taken' ? Math.max(highest, epoch) : highest),
    known,
  )
}

function wasAckedSince(collector: Collector, sinceNs: bigint): boolean {
  return collector
    .endedSince(sinceNs)
    .some(
      ({ kind, outcome, sentNs }) =>
        kind === 'write' && outcome === 'ok' && sentNs !== null && BigInt(sentNs) > sinceNs,
    )
}
