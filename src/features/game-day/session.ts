// Accepts the steps of a game day, and decides when each runs. Faults and commands run one at a time, in order. Notes
// and heals overtake them, so that a slow step never keeps a person from ending a fault.
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { findUnused } from '#judge/measure/services/exercised.ts'
import { withoutImplicitRegion } from '#report/content/lead.ts'
import { targetName } from '#schema/topology/service.ts'
import { monitoredServicesOf, readRoles } from '#extensions/registry.ts'
import { disturbs } from '#plan/checks/applicability.ts'
import { gameDayName, type GameDaySettings } from './runbook.ts'
import { titleOf } from '#schema/runbook/titles.ts'
import type { Member } from '#schema/topology/data-set.ts'
import type {
  Offer,
  OffersRequest,
  StepReply,
  StepRequest,
  InteractiveState,
  StepSource,
} from '#schema/world/interactive-drill.ts'
import { maxSteps, type Runbook } from '#schema/runbook/runbook.ts'
import { methodLeaves } from '#schema/runbook/runbook-steps.ts'
import { trafficKinds } from '#schema/steering/commands.ts'
import { messageOf } from '#util/errors.ts'
import { displayPath } from '#util/files.ts'
import { repeat } from '#util/repeat.ts'
import { throwIfInterrupted } from '#util/wait.ts'
import type { ExecutionContext, StepProvider } from '#run/context.ts'
import { wallTimeIn } from '#run/live/live-drill.ts'
import { StepFailed } from '#run/steps/branch.ts'
import { forwardApp } from './app-port.ts'
import type { BlindExercise } from './blind/exercise.ts'
import { refusal, StepExecutor } from './executor.ts'
import { offersFor } from './offers.ts'
import { type Entry, Transcript } from './transcript.ts'

export interface GameDayOptions extends GameDaySettings {
  readonly blind?: BlindExercise | undefined
  /** Called once steps are accepted. */
  readonly onOpen: (state: InteractiveState) => void
  /** Returns the command line that runs the saved runbook. */
  readonly replayCommand: (file: string, runbook: Runbook) => readonly string[]
}

/** The immediate reply to a request, and the one after its step has ended. */
interface Admission {
  readonly reply: StepReply
  readonly result?: Promise<StepReply>
}

const acceptedKinds: readonly string[] = ['fault', 'heal', 'action', ...trafficKinds, 'note', 'wait-for']
/** The limit on requested steps. It leaves room in the runbook for the heals and waits that follow. */
const maxRequestedSteps = maxSteps - 100
const publishMs = 250

/**
 * The containers that no request has used during the baseline. A fault on one would not satisfy the rule
 * `fault-tested`.
 */
async function findUnusedContainers({ steps: { judge }, options }: ExecutionContext): Promise<string[]> {
  const names = findUnused(await judge.previewRecord()) ?? []
  return monitoredServicesOf(options.world.topology)
    .filter(({ service }) => names.includes(service))
    .map(targetName)
}

export class GameDay implements StepProvider {
  readonly #options: GameDayOptions
  readonly #admissions = new Map<string, Promise<Admission>>()
  readonly #opened = Promise.withResolvers<StepExecutor | null>()
  readonly #closed = Promise.withResolvers<StepReply>()
  readonly #finishing = new AbortController()
  /** `#queued` has the unfinished requests for faults and commands. `#injected` has each fault's request, by its ID. */
  readonly #queued = new Set<StepSource>()
  readonly #injected = new Map<string, StepSource>()
  /** `#queue` chains the steps that run in order, and `#overtaking` tracks the notes and heals. Neither rejects. */
  #queue: Promise<unknown> = Promise.resolve()
  #overtaking: Promise<unknown> = Promise.resolve()
  #drill: { readonly run: ExecutionContext; readonly transcript: Transcript } | undefined
  #hasOpened = false
  #publish = (): Promise<void> => Promise.resolve()

  constructor(options: GameDayOptions) {
    this.#options = options
  }

  get hasOpened(): boolean {
    return this.#hasOpened
  }

  /** Accepts a step. A request that arrives before the game day is open waits until it is. */
  async submit({ id, step, wait = true }: StepRequest): Promise<StepReply> {
    if (!this.#admissions.has(id)) this.#admissions.set(id, this.#admit(step))
    const { reply, result = reply } = await this.#admissions.get(id)!
    return wait ? result : reply
  }

  /** The menu of a subject. A blind game day offers no faults. */
  offers({ subject, mayLoseData }: OffersRequest): readonly Offer[] {
    if (this.#drill === undefined) return []
    const offers = offersFor(this.#drill.run.options.world.topology, subject, { mayLoseData })
    return this.#options.blind ? offers.filter(({ step }) => step.fault === undefined) : offers
  }

  /** Refuses further steps, and lets the drill reach its verdict. */
  finish(): void {
    this.#finishing.abort()
  }

  /** Answers the remaining requests, once the drill has ended or could not start. */
  close(reply: StepReply): void {
    this.finish()
    this.#opened.resolve(null)
    this.#closed.resolve(reply)
  }

  attach(run: ExecutionContext, copies: readonly Runbook[]): void {
    this.#drill = { run, transcript: new Transcript([run.options.loaded.runbook, ...copies], this.#options) }
    const endsAtMs = wallTimeIn(this.#options.durationMs)
    void run.live.showInteractiveState({
      isOpen: false,
      isBlind: this.#options.blind && true,
      endsAtMs,
      activeFaults: [],
      appUrl: null,
    })
  }

  async conduct(signal: AbortSignal): Promise<void> {
    const { run, transcript } = this.#drill!
    const { world, progress, loaded } = run.options
    const finishing = AbortSignal.any([signal, this.#finishing.signal])
    await progress.step('Measure the baseline', (note) => run.steps.baseline.wait(signal, note))
    const { blind } = this.#options
    const unused = blind ? [] : await findUnusedContainers(run)
    if (unused.length > 0)
      this.#announce(
        `no request has used ${withoutImplicitRegion(unused.join(', '))}, so a fault there would test nothing`,
      )
    const { members } = await readRoles(world)
    const executor = new StepExecutor(run, transcript, members, finishing)
    await using app = await forwardApp(world)
    await blind?.open(run, executor)
    const fixed = { isBlind: blind && true, endsAtMs: wallTimeIn(this.#options.durationMs), appUrl: app?.url ?? null }
    const readState = (): InteractiveState => ({
      ...fixed,
      unused,
      isOpen: !finishing.aborted,
      activeFaults: blind ? [] : executor.activeFaults,
    })
    this.#publish = () => run.live.showInteractiveState(readState())
    using _publishing = repeat({ everyMs: publishMs, immediate: true }, this.#publish)
    using _timeLimit = setTimeout(() => {
      this.#announce('the time limit has been reached, so the game day finishes')
      this.finish()
    }, this.#options.durationMs)
    this.#hasOpened = true
    this.#opened.resolve(executor)
    this.#options.onOpen(readState())

    const hiding = blind && this.#injectHiddenFault(blind, members, finishing)
    if (!finishing.aborted) await once(finishing, 'abort')
    this.finish()
    await Promise.all([this.#publish(), this.#queue, this.#overtaking, hiding])
    await blind?.close()
    throwIfInterrupted(signal)
    if (blind) await executor.followFailover()
    await executor.finish()
    if (!methodLeaves(loaded.runbook).some(disturbs))
      throw new StepFailed('the game day tested nothing, because no fault was injected')
  }

  /** Never rejects. */
  async #injectHiddenFault(blind: BlindExercise, members: readonly Member[], finishing: AbortSignal): Promise<void> {
    try {
      await blind.injectLater(members, finishing)
    } catch (error) {
      if (!finishing.aborted) this.#announce(`the hidden fault could not be injected: ${messageOf(error)}`)
      this.finish()
    }
  }

  #announce(text: string): void {
    const terminal = this.#options.blind ?? this.#drill!.run.options.progress
    terminal.announce?.(text)
  }

  async save(folder: string): Promise<readonly string[] | undefined> {
    const { run, transcript } = this.#drill!
    const { runbook } = run.options.loaded
    if (!methodLeaves(runbook).some(disturbs)) return undefined
    const file = join(folder, `${gameDayName}.yaml`)
    await writeFile(file, transcript.render())
    return this.#options.replayCommand(displayPath(file), runbook)
  }

  async #admit(step: StepRequest['step']): Promise<Admission> {
    if (step === 'finish') {
      this.finish()
      return { reply: { outcome: 'accepted', message: 'the game day is finishing' }, result: this.#closed.promise }
    }
    const executor = await this.#opened.promise
    if (executor === null || this.#finishing.signal.aborted) return { reply: refusal('the game day has finished') }
    const answer = await this.#options.blind?.answer(step)
    if (answer) return { reply: answer }
    const problem = this.#findProblem(executor, step)
    if (problem !== null) return { reply: refusal(problem) }
    try {
      const entry = executor.parse(step)
      const reply = { outcome: 'accepted', message: titleOf(entry.step), fault: entry.step.fault?.id } as const
      return { reply, result: this.#report(entry, this.#schedule(executor, entry, step)) }
    } catch (error) {
      return { reply: refusal(this.#drill!.run.options.world.redact(messageOf(error))) }
    }
  }

  #findProblem(executor: StepExecutor, step: StepSource): string | null {
    const [kind = '', ...others] = Object.keys(step)
    if (kind === 'notice' || kind === 'suspect') return `${kind} needs a game day with --blind; add a note instead`
    if (!acceptedKinds.includes(kind) || others.length > 0)
      return `a step of a game day must have exactly one of the keys ${acceptedKinds.join(', ')}`
    if (kind === 'wait-for' && !Object.hasOwn(Object(step[kind]) as object, 'event'))
      return 'a game day waits only for an event'
    if (kind === 'heal') return executor.whyNotHealable(String(step['heal']))
    const { run, transcript } = this.#drill!
    if (Math.max(transcript.sources.length, run.options.loaded.runbook.method.length) > maxRequestedSteps)
      return 'the runbook of this game day is full; finish it, and start another'
    if (this.#queued.values().some((other) => isDeepStrictEqual(other, step))) return 'this step is already in progress'
    const same = executor.activeFaults.find(({ id }) => isDeepStrictEqual(this.#injected.get(id), step))
    return same === undefined || same.kind === 'database-failover' ? null : `this fault is already active as ${same.id}`
  }

  #schedule(executor: StepExecutor, entry: Entry, request: StepSource): Promise<StepReply> {
    const { note, heal, fault, 'wait-for': awaited } = entry.step
    if (note !== undefined) return this.#overtake(executor.perform(entry))
    if (awaited !== undefined) return this.#queue.then(() => executor.waitFor(awaited.event!, awaited.within))
    if (heal !== undefined) {
      const isFailover = executor.activeFaults.some(({ id, kind }) => id === heal && kind === 'database-failover')
      return isFailover ? this.#enqueue(() => executor.heal(heal)) : this.#overtake(executor.heal(heal))
    }
    this.#queued.add(request)
    if (fault !== undefined) this.#injected.set(fault.id, request)
    const { live, options } = this.#drill!.run
    let hide = live.showQueued(entry.step)
    const onWait = (unmet: string): void => {
      // The unmet condition could reveal a hidden fault.
      const reason = this.#options.blind ? '' : `: ${options.world.redact(unmet)}`
      hide()
      hide = live.showQueued({ ...entry.step, notes: `Waiting for the standbys to catch up${reason}` })
    }
    const result = this.#enqueue(() => executor.disturb(entry, { onWait, onStart: () => hide() })).finally(() => {
      hide()
      this.#queued.delete(request)
    })
    if (fault?.kind === 'database-failover') void this.#enqueue(() => executor.followFailover())
    return result
  }

  #enqueue<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#queue.then(() => this.#overtaking).then(work)
    this.#queue = result.catch(() => {})
    return result
  }

  #overtake(result: Promise<StepReply>): Promise<StepReply> {
    this.#overtaking = Promise.allSettled([this.#overtaking, result])
    return result
  }

  /** Publishes the state before the reply, so that a script's next command sees it. Never rejects. */
  async #report({ step }: Entry, result: Promise<StepReply>): Promise<StepReply> {
    const { world } = this.#drill!.run.options
    const reply = await result.catch((error: unknown): StepReply => ({
      outcome: 'failed',
      message: messageOf(error),
    }))
    const message = world.redact(reply.message)
    const title = step.note === undefined ? titleOf(step) : `Note: ${step.note}`
    if (step['wait-for'] === undefined)
      this.#announce(reply.outcome === 'done' ? title : `${reply.outcome}: ${message}`)
    await this.#publish()
    return { ...reply, message }
  }
}
