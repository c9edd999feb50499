// Performs the steps of a runbook's method, one by one or side by side, then its rollback, and keeps when each began and ended.
import type { Check, FaultRecord } from '#protocol/journal.ts'
import type { Operation } from '#protocol/operation.ts'
import type { ActionSpec, AwaitedEvent, Runbook, SingleStep } from '#protocol/runbook.ts'
import type { FaultSpec } from '#protocol/faults.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { concernedBy, goalOf, isDoneBefore, type Move, moveEach, type MoveWatcher } from '#world/view/moves.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { messageOf } from '#runtime/message-of.ts'
import type { Collector } from './collector.ts'
import {
  currentPrimary,
  failoverComplete,
  highestEpoch,
  missingForHealthy,
  takesWrites,
  type ControllersView,
} from '#world/view/conditions.ts'
import { LiveFaults } from './live-faults.ts'
import { formatMs } from '#runbook/objectives.ts'
import type { StepTaken } from '#measure/record/record.ts'
import type { Failure } from '#runtime/failure.ts'
import { branchesOf, methodLeaves, rollbackLeaves, type Leaf } from '#runbook/method.ts'
import { inBranches, type Progress } from './progress.ts'
import { missingForSteady, type HangingIn } from './steadiness.ts'
import { kindOf, titleOf } from '#runbook/titles.ts'
import { missingInEach } from '#world/view/by-data-set.ts'
import { viewControllers, viewWorld } from '#world/view/view-world.ts'
import { Interrupted, interruptedBy, pause, throwIfInterrupted, until, untilAnswered } from '#runtime/wait.ts'

/** An order that the method did not wait for: which step it was, and how and when it was answered. */
interface OrderGiven {
  readonly at: string
  readonly answered: Promise<{ readonly failed: string | null; readonly atNs: bigint }>
}

/** When an order was given for one data set, when it was answered, and why it was not done; null: not yet, or it was. */
type OrderSeen = { fromNs: string | null; toNs: string | null; failed: string | null }
const notAnswered: OrderSeen = { fromNs: null, toNs: null, failed: null }

/** The runbook can't go on: what is left of it is skipped, then the drill heals and reports. */
export class StepFailed extends Error {
  override readonly name = 'StepFailed'
}

/** A health check makes seven requests per region, and competes with the region that is starting. */
const resyncPollMs = 750
const steadyWithinMs = 30_000
/** What comes only if something was done. */
const followsFromOne: ReadonlySet<AwaitedEvent> = new Set(['failover-complete', 'suspected'])
/** A WAN that was restarted beside the drill is back by then. */
const answersWithinMs = 30_000
type Note = (text: string) => void

/** Told of each step, by its place. */
export interface StepsWatcher {
  began(at: string): void
  noted(at: string, note: string): void
  ended(at: string, failed: string | null): void
}

/** What one branch knows of what was done before: its waits are for what followed from that. */
interface Branch {
  readonly progress: Progress
  readonly signal: AbortSignal
  /** A rollback only takes back: it orders no move to where the role is already. */
  readonly rollingBack: boolean
  /** Epoch of each data set, and time, before the latest row of faults, or the latest order: what the first of a row causes may be there before the last is. */
  before: { readonly epochs: readonly number[]; readonly atNs: bigint }
  /** The latest fault or order itself. */
  disturbedNs: bigint
  /** The step before was a fault. */
  inRow: boolean
}

/** A data set of the world, and what is collected of it. */
export interface Followed {
  readonly world: RunningWorld
  /** With its share of the load. */
  readonly runbook: Runbook
  readonly collector: Collector
  /** In force when the drill began; 0: unknown. */
  readonly epochBefore: number
}

/** Of the world's first data set, whose collector hears of whatever is done. */
export interface StepsContext extends Followed {
  readonly others: readonly Followed[]
  readonly drill: string
  readonly progress: Progress
  /** Resolves with the answer, and with words that say where it came from. */
  readonly approve: (
    question: string,
    signal: AbortSignal,
  ) => Promise<{ readonly approved: boolean; readonly from: string }>
  readonly signal: AbortSignal
  readonly watcher: StepsWatcher
}

export class Steps {
  readonly #context: StepsContext
  readonly #taken = new Map<string, StepTaken>()
  readonly #faults: LiveFaults
  /** Orders that the method did not wait for. */
  readonly #orders: OrderGiven[] = []
  /** What became of a step's order for each data set that it was given for, by its place. */
  readonly #ordered = new Map<string, ReadonlyMap<string, OrderSeen>>()
  #disturbed = false
  /** Of the method's own row of steps, and then of the rollback: what it waits for is what followed from the method. */
  #last: Pick<Branch, 'before' | 'disturbedNs'>

  constructor(context: StepsContext) {
    this.#context = context
    this.#faults = new LiveFaults(context)
    this.#last = { before: { epochs: this.#all.map((each) => each.epochBefore), atNs: 0n }, disturbedNs: 0n }
  }

  get faults(): readonly FaultRecord[] {
    return this.#faults.records
  }

  get #all(): readonly Followed[] {
    return [this.#context, ...this.#context.others]
  }

  /** In the order in which they began. */
  get taken(): readonly StepTaken[] {
    return this.takenFor(this.#context.world.dataSet.name)
  }

  /** The same as one data set saw them: an order that was not about it is none. */
  takenFor(dataSet: string): readonly StepTaken[] {
    return [...this.#taken.values()]
      .map((each) => this.#takenBy(each, dataSet))
      .toSorted((left, right) => (BigInt(left.fromNs) < BigInt(right.fromNs) ? -1 : 1))
  }

  #takenBy(step: StepTaken, dataSet: string): StepTaken {
    const ordered = this.#ordered.get(step.at)
    if (ordered === undefined || this.#context.others.length === 0) return step
    const own = ordered.get(dataSet)
    // Whatever became of it was another one's.
    if (own === undefined) return { ...step, action: null, failed: null }
    const { fromNs, toNs, failed } = own
    return { ...step, fromNs: fromNs ?? step.fromNs, toNs: toNs ?? step.toNs, failed }
  }

  /** @throws StepFailed, Interrupted */
  async method(): Promise<void> {
    const { runbook, progress, signal } = this.#context
    const main: Branch = { progress, signal, rollingBack: false, inRow: false, ...this.#last }
    this.#last = main
    const leaves = methodLeaves(runbook)
    for (const [index, step] of runbook.method.entries()) {
      const branches = branchesOf(step, ['method', index])
      const leaf = leaves.find((each) => each.at === `method[${index}]`)
      if (branches.length > 0) await this.#sideBySide(branches, main)
      else if (leaf !== undefined) await this.#perform(leaf, main)
    }
    throwIfInterrupted(signal)
  }

  /**
   * Each step is tried, whatever became of those before it and of the method; Ctrl-C ends none of them.
   * @param lost the world is somebody else's from then on
   */
  async rollback(lost: AbortSignal = new AbortController().signal): Promise<readonly Failure[]> {
    const { runbook, progress, collector } = this.#context
    const { before, disturbedNs } = this.#last
    const branch: Branch = { progress, signal: lost, rollingBack: true, inRow: false, before, disturbedNs }
    const failures: Failure[] = []
    for (const leaf of rollbackLeaves(runbook))
      await this.#perform(leaf, branch).catch(async (error: unknown) => {
        // Nothing but the loss of the world interrupts a rollback.
        const isLost = error instanceof Interrupted
        failures.push(isLost ? { reason: error.message, isExcused: true } : await collector.clock.failureOf(error))
      })
    return failures
  }

  /** A branch that fails lets the others go on to their end, as they may be on their way to mend what it broke; a no, Ctrl-C and an abort condition end all. */
  async #sideBySide(branches: readonly (readonly Leaf[])[], main: Branch): Promise<void> {
    throwIfInterrupted(main.signal)
    const failures: unknown[] = []
    const stopping = new AbortController()
    const signal = AbortSignal.any([main.signal, stopping.signal])
    const copies = branches.map((): Branch => ({ ...main, signal }))
    await inBranches(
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
    main.inRow = copies.every((each) => each.inRow)
    const interrupted = failures.find((each) => each instanceof Interrupted)
    if (interrupted !== undefined) throw interrupted
    if (failures.length > 0)
      throw new StepFailed(failures.map((each) => (each instanceof Error ? each.message : String(each))).join('; '))
  }

  /** @throws StepFailed, Interrupted */
  async #perform({ at, step }: Leaf, branch: Branch): Promise<void> {
    const { watcher, collector } = this.#context
    throwIfInterrupted(branch.signal)
    const title = branch.rollingBack ? `Rollback: ${titleOf(step)}` : titleOf(step)
    const fromNs = (await collector.clock.now()).atNs
    let failed: string | null = null
    let action = step.action?.kind ?? null
    watcher.began(at)
    try {
      await branch.progress.step(title, async (note) => {
        const noteBoth: Note = (text) => {
          note(text)
          watcher.noted(at, text)
        }
        if (step.notes !== undefined) note(step.notes)
        if (await this.#isThereAlready(step, branch, noteBoth)) action = null
        else await this.#do({ at, step }, branch, noteBoth)
      })
      branch.inRow = step.fault !== undefined
    } catch (error) {
      failed = messageOf(error)
      throw error instanceof Interrupted ? error : new StepFailed(`${title}: ${failed}`)
    } finally {
      const toNs = (await collector.clock.now()).atNs
      this.#taken.set(at, {
        at,
        title,
        kind: kindOf(step),
        // An order is given once the world was steady and looked at, which takes seconds.
        fromNs: (action !== null && branch.disturbedNs > fromNs ? branch.disturbedNs : fromNs).toString(),
        toNs: toNs.toString(),
        failed,
        action,
      })
      watcher.ended(at, failed)
    }
  }

  /** Whether an order would move the role to where it is: that of a rollback, or a failback where there is but one region. */
  async #isThereAlready(step: SingleStep, branch: Branch, note: Note): Promise<boolean> {
    const { action } = step
    if (action === undefined) return false
    const hasOneRegion = this.#context.runbook.topology.regions.length === 1
    if (!branch.rollingBack && !(action.kind === 'failback' && hasOneRegion)) return false
    const worlds = this.#worldsOf(action)
    const move = moveOf(action)
    if (!(await isDoneBefore(worlds, move))) return false
    note(`left out: region ${[...new Set(worlds.map((world) => goalOf(move, world)))].join(', ')} is primary already`)
    return true
  }

  #worldsOf({ 'data-set': named }: ActionSpec): readonly RunningWorld[] {
    return this.#all.map(({ world }) => world).filter(({ dataSet }) => dataSet.name === (named ?? dataSet.name))
  }

  /** Waits until every order that was not waited for is answered: its step lasted until then, and it explains epochs until then. */
  async ordersAnswered(): Promise<void> {
    for (const { at, answered } of this.#orders) {
      const { failed, atNs } = await answered
      const step = this.#taken.get(at)
      if (step !== undefined) this.#taken.set(at, { ...step, failed, toNs: atNs.toString() })
    }
  }

  /** Whatever is done to the world beside the drill is seen from now on. */
  startWatching(): Promise<void> {
    return this.#faults.start()
  }

  /** @returns whether all of that could be seen */
  stopWatching(): Promise<Check> {
    return this.#faults.stop()
  }

  /** Heals whatever of this drill is not healed yet, the latest first. @returns what resists */
  healRest(note: Note): Promise<readonly string[]> {
    return this.#faults.healRest(note)
  }

  async #do({ at, step }: Pick<Leaf, 'at' | 'step'>, branch: Branch, note: Note): Promise<void> {
    if (step.hold !== undefined) await pause(step.hold, branch.signal)
    if (step.fault !== undefined) await this.#inject(step.fault, branch, note)
    if (step['wait-for'] !== undefined)
      await this.#waitFor(step['wait-for'].event, step['wait-for'].within, branch, note)
    if (step.approve !== undefined) await this.#approve(step.approve, branch)
    if (step.action?.wait === true) await this.#order(at, step.action, branch, note)
    if (step.action?.wait === false) await this.#orderOnly(at, step.action, branch, note)
    if (step.heal !== undefined) {
      await this.#faults.heal(step.heal, note)
      if (branch.rollingBack && !this.#faults.isKnown(step.heal)) note('left out: it was not injected')
    }
  }

  async #approve(question: string, { signal }: Branch): Promise<void> {
    const { approve, collector } = this.#context
    const answer = await approve(question, signal).catch((error: unknown) => {
      throw signal.aborted ? interruptedBy(signal) : error
    })
    throwIfInterrupted(signal)
    await collector.note('approval', `${question} ${answer.approved ? 'Yes' : 'No'}, ${answer.from}`)
    if (!answer.approved) throw new Interrupted(`not approved (${answer.from})`)
  }

  /** Nothing is injected into, or ordered of, a world that isn't steady: the figures would not be the fault's. */
  async #beforeDisturbance(branch: Branch, joinsRow: boolean, note: Note): Promise<void> {
    const { runbook, collector } = this.#context
    if (!this.#disturbed && !branch.rollingBack) {
      const missing = await until(() => this.#missingForSteady(null), steadyWithinMs, branch.signal, note)
      if (missing.length > 0) throw new StepFailed(`no steady state before the first fault: ${missing.join('; ')}`)
      this.#disturbed = true
    }
    // In a world with a dead region a look takes seconds, so none is taken without need.
    const isEpochAsked = methodLeaves(runbook).some(({ step }) => step['wait-for']?.event === 'failover-complete')
    // Where no controller answers at this look, what they have told before counts.
    const known = this.#all.map((each, index) => highestTaken(each.collector, branch.before.epochs[index] ?? 0))
    const epochs =
      isEpochAsked && !joinsRow
        ? await Promise.all(
            this.#all.map(async ({ world }, index) => {
              const view = (): Promise<ControllersView> => viewControllers(world)
              return highestEpoch(await untilAnswered(view, answersWithinMs, branch.signal, note), known[index] ?? 0)
            }),
          )
        : known
    branch.disturbedNs = (await collector.clock.now()).atNs
    if (!joinsRow) branch.before = { epochs, atNs: branch.disturbedNs }
  }

  async #missingForSteady(disturbedNs: bigint | null): Promise<readonly string[]> {
    const missing = await Promise.all(this.#all.map((each) => this.#unsteadyIn(each, disturbedNs)))
    return missing.flat()
  }

  async #unsteadyIn({ collector, runbook }: Followed, disturbedNs: bigint | null): Promise<readonly string[]> {
    // Before: to catch up takes seconds where hosts are dead, and what ended meanwhile is not in hand.
    const { atNs: nowNs } = await collector.clock.now()
    await collector.catchUp()
    const endedSince = (ns: bigint): readonly Operation[] => collector.endedSince(ns)
    const hangingIn: HangingIn = (...span) => collector.hangingIn(...span)
    return missingForSteady({ endedSince, hangingIn, runbook, nowNs, disturbedNs })
  }

  async #inject(spec: FaultSpec, branch: Branch, note: Note): Promise<void> {
    await this.#beforeDisturbance(branch, branch.inRow, note)
    const effect = await this.#faults.inject(spec, note)
    // What was acked while it was injected followed from nothing.
    if (effect !== null) branch.disturbedNs = effect.lastNs
  }

  async #waitFor(event: AwaitedEvent, withinMs: number, branch: Branch, note: Note): Promise<void> {
    const { world, collector } = this.#context
    if (branch.rollingBack && branch.disturbedNs === 0n && followsFromOne.has(event))
      return note('left out: there was no fault and no order that could bring it')
    const looks: Readonly<Record<AwaitedEvent, () => Promise<readonly string[]>>> = {
      'failover-complete': async () => {
        const views = await Promise.all(this.#all.map((each) => viewControllers(each.world)))
        const { epochs } = branch.before
        if (!views.some((view, index) => failoverComplete(view, epochs[index] ?? 0)))
          return [`no epoch above ${epochs.join(', ')} is active`]
        if (views.length === 1) return []
        // The others may have been hit as well, and be on their way.
        const writable = await Promise.all(this.#all.map(async (each) => takesWrites(await viewWorld(each.world))))
        const idle = this.#all.filter((_, index) => writable[index] === false)
        return idle.map((each) => `no region takes writes of ${each.world.dataSet.name}`)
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
          : ['no write that was sent since is acked']
      },
      'home-primary': () => missingInEach(world, missingForHome),
      resynced: () => missingInEach(world, async (view) => missingForHealthy(await viewWorld(view))),
      steady: () => this.#missingForSteady(branch.disturbedNs),
    }
    // Who does not answer now may do so before the time is over.
    const look = async (): Promise<readonly string[]> =>
      looks[event]().catch((error: unknown) => {
        if (error instanceof Interrupted) throw error
        return [messageOf(error)]
      })
    const missing = await until(look, withinMs, branch.signal, note, event === 'resynced' ? resyncPollMs : undefined)
    if (missing.length > 0) throw new StepFailed(`not within ${formatMs(withinMs)}: ${missing.join('; ')}`)
    await collector.note(event, `${event} as the harness sees it`)
  }

  async #catchUp(): Promise<void> {
    await Promise.all(this.#all.map(({ collector }) => collector.catchUp()))
  }

  async #orderOnly(at: string, action: ActionSpec, branch: Branch, note: Note): Promise<void> {
    const { collector } = this.#context
    await this.#beforeDisturbance(branch, false, note)
    const given = Promise.withResolvers<void>()
    const answer = async (): Promise<{ readonly failed: string | null; readonly atNs: bigint }> => {
      const failed = await this.#give(at, action, branch, note, given.resolve)
        .then(() => null)
        .catch((error: unknown) => messageOf(error))
      given.resolve()
      const atNs = await collector.note('answered', failed ?? `the ${action.kind} is done`)
      return { failed, atNs }
    }
    this.#orders.push({ at, answered: answer() })
    await given.promise
  }

  async #order(at: string, action: ActionSpec, branch: Branch, note: Note): Promise<void> {
    await this.#beforeDisturbance(branch, false, note)
    await this.#give(at, action, branch, note)
  }

  /** @param given told when it was given to a controller that answers, which may have to be looked for */
  async #give(at: string, action: ActionSpec, branch: Branch, note: Note, given: () => void = () => {}): Promise<void> {
    const move = moveOf(action)
    const concerned = await concernedBy(this.#worldsOf(action), move)
    const seen = new Map(concerned.map(({ dataSet }): [string, OrderSeen] => [dataSet.name, { ...notAnswered }]))
    this.#ordered.set(at, seen)
    const { collector, others } = this.#context
    const watcher: MoveWatcher = {
      signal: branch.signal,
      told: note,
      given: async (world) => {
        const of = others.length === 0 ? '' : ` of ${world.dataSet.name}`
        const reason = `${action.kind}${of} to ${goalOf(move, world) ?? 'whoever is best'}`
        branch.disturbedNs = await collector.note('ordered', reason)
        Object.assign(seen.get(world.dataSet.name) ?? {}, { fromNs: branch.disturbedNs.toString() })
        given()
      },
      ended: async (world, failed) => {
        const toNs = (await collector.clock.now()).atNs.toString()
        Object.assign(seen.get(world.dataSet.name) ?? {}, { toNs, failed })
      },
    }
    await moveEach(concerned, move, watcher).catch((error: unknown) => {
      throw error instanceof EnvironmentError ? new StepFailed(error.message) : error
    })
  }
}

function moveOf({ kind, to, 'accept-data-loss': acceptDataLoss }: ActionSpec): Move {
  return { kind, to: to ?? null, acceptDataLoss }
}

async function missingForHome(world: RunningWorld): Promise<readonly string[]> {
  const primary = currentPrimary(await viewControllers(world))
  const { home } = world.topology
  return primary === home ? [] : [`${primary ?? 'nobody'} is primary, home is ${home}`]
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
