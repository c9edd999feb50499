// Actions that the dashboard can perform on a world. They use the same functions as the CLI commands.
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { z } from 'zod'
import type { Engine } from '#world/docker/docker-engine.ts'
import type { ApprovalAnswer } from '#schema/live-drill.ts'
import { regionName } from '#schema/sites.ts'
import { healFault } from '#chaos/inject.ts'
import { lockWorld, type WorldLock, worldLockedError } from '#world/locks/world-lock.ts'
import { lastLines } from '#util/child-process.ts'
import { startDetached } from '#world/host/detached.ts'
import { openWorldOn } from '#world/docker/docker-world.ts'
import { inspectWorldLock } from '#world/locks/lock-state.ts'
import { approvalFile, drillLogFile } from '#world/host/checkout.ts'
import { isAlive } from '#world/host/process-lock.ts'
import { startWan } from '#world/wan-start.ts'
import { messageOf, refuseExternal } from '#util/errors.ts'
import { readLiveDrill } from '#harness/drill/live-drill.ts'
import { healWorld } from '#harness/drill/reset/heal-world.ts'
import { checkFaultSemantics, injectManualFault } from '#harness/runbook/manual-fault.ts'
import { type LoadedRunbook, loadRunbooks, namedRunbooks } from '#harness/runbook/validate.ts'
import { stackOfWorld } from '#harness/registry.ts'
import { describeTopologyMismatch, requiresApproval } from './catalogue.ts'
import { readForm } from './fault-form.ts'
import type { FieldProblem } from './model/catalogue.ts'
import type { WorldWatcher } from './watch.ts'

/** Thrown when an action is rejected. `problems` lists any invalid form fields. */
export class ActionRefused extends Error {
  override readonly name = 'ActionRefused'
  readonly problems: readonly FieldProblem[]
  constructor(message: string, problems: readonly FieldProblem[] = []) {
    super(message)
    this.problems = problems
  }
}

export interface ActionsContext {
  readonly docker: Engine['docker']
  readonly environment: Readonly<Record<string, string | undefined>>
  /** Ensures that the watchdog is running. @throws EnvironmentError if faults cannot be injected now */
  readonly beforeFault: () => Promise<void>
}

function refuseField(field: string, message: string): never {
  throw new ActionRefused(message, [{ field, message }])
}

export const moveRequest = z.strictObject({
  kind: z.enum(['failover', 'failback', 'switchover']),
  /** The target region. For a failover it may be empty, which selects the best standby. */
  to: z.union([regionName, z.literal('')]).default(''),
  acceptDataLoss: z.boolean().default(false),
  /** Confirmation typed by the user: the target region (`a` or `region a`) or the world's name. */
  confirm: z.string(),
})
export const drillRequest = z.strictObject({
  runbook: z.string(),
  set: z.array(z.string()).default([]),
  /** Allows recreating the world if the runbook needs a different topology. */
  remakeWorld: z.boolean().default(false),
})
export const approvalRequest = z.strictObject({ id: z.string(), approved: z.boolean() })

export class DashboardActions {
  readonly #watch: WorldWatcher
  readonly #dockerContext: ActionsContext | null

  /** @param context null for an external system, which only its runbook may change */
  constructor(watch: WorldWatcher, context: ActionsContext | null) {
    this.#watch = watch
    this.#dockerContext = context
  }

  get #context(): ActionsContext {
    return this.#dockerContext ?? refuseExternal('this action')
  }

  get #name(): string {
    return this.#watch.observed.world
  }

  /** @param values form values by field name */
  async inject(values: Readonly<Record<string, string>>): Promise<string> {
    const read = readForm(this.#watch.observed.topology, values)
    if ('problems' in read) throw new ActionRefused('the fault has invalid fields', read.problems)
    const { spec } = read
    const problems = checkFaultSemantics(this.#watch.observed.topology, spec)
    if (problems.length > 0) throw new ActionRefused('the fault is not valid in this world', problems)
    await this.#context.beforeFault()
    const { world } = this.#watch
    const { entry, proven } = await injectManualFault(world, spec)
    this.#watch.note('fault', `${spec.kind} of ${entry.target}, injected from the dashboard`)
    void proven
      .then((proof) => this.#watch.note('proven', proof))
      .catch((error: unknown) => this.#watch.note('unproven', messageOf(error)))
    return `${spec.kind} of ${entry.target} is injected`
  }

  async heal(id: string): Promise<string> {
    const { world } = this.#watch
    const entry = (await world.wan.readLedger()).find((each) => each.id === id)
    if (entry === undefined) throw new ActionRefused(`fault ${id} is not in the ledger. It may already be healed`)
    const proof = await healFault(world, entry)
    this.#watch.note('healed', `${entry.kind} of ${entry.target}: ${proof}`)
    return proof
  }

  /** Heals all faults and stops leftover load, like `./firedrill fault heal`. Refused while a drill is running. */
  async healAll(): Promise<string> {
    await using lock = await this.#lock('heal from the dashboard')
    if (!lock.isHeld) await lock.claim()
    const woken = await startWan(this.#context.docker, this.#name)
    if (!lock.isHeld) await lock.attach()
    await using world = await openWorldOn(this.#context.docker, this.#name)
    const { healed, left } = await healWorld(world)
    for (const line of healed) this.#watch.note('healed', line)
    if (left.length > 0) throw new ActionRefused(`not healed: ${left.join('; ')}`)
    return [...(woken === null ? [] : [woken]), ...healed].join('; ') || 'there was no fault and no load'
  }

  #lock(doing: string): Promise<WorldLock> {
    return lockWorld({ docker: this.#context.docker, world: this.#name, doing, say: () => {} })
  }

  async move(request: z.infer<typeof moveRequest>): Promise<string> {
    const { world } = this.#watch
    const { kind, to, acceptDataLoss } = request
    const { regions } = world.topology
    const stack = stackOfWorld(world)
    if (stack.operate === undefined)
      throw new ActionRefused(`this stack has no ${kind} command. Inject a fault instead`)
    const target = kind === 'failback' ? world.topology.home : to === '' ? null : to
    if (target !== null && !regions.includes(target)) refuseField('to', `expected one of ${regions.join(', ')}`)
    if (kind === 'switchover' && target === null) refuseField('to', 'expected a region to switch over to')
    if (kind !== 'failover' && acceptDataLoss) refuseField('acceptDataLoss', `a ${kind} never loses data`)
    const typed = request.confirm.trim().toLowerCase()
    const accepted = [this.#name, ...(target === null ? [] : [target, `region ${target}`])]
    if (!accepted.includes(typed))
      refuseField(
        'confirm',
        `expected ${accepted.map((each) => JSON.stringify(each)).join(' or ')}, found ${JSON.stringify(request.confirm)}`,
      )
    await using lock = await this.#lock(`${kind} from the dashboard`)
    if (!lock.isHeld) await lock.claim()
    this.#watch.note('command', `${kind} to ${target ?? 'the best standby'}, from the dashboard`)
    const move = { kind, to: target, acceptDataLoss } as const
    const completed: string[] = []
    await stack
      .operate(world, move, {
        report: (text) => completed.push(text),
      })
      .catch((error: unknown) => {
        // Include the moves that succeeded before the error.
        throw completed.length === 0 ? error : new ActionRefused([...completed, messageOf(error)].join('; '))
      })
    return completed.join('; ')
  }

  /** The drill runs as a detached process, so it continues if the dashboard exits. */
  async startDrill({ runbook, set, remakeWorld }: z.infer<typeof drillRequest>): Promise<string> {
    const { topology: present } = this.#watch.observed
    const loaded = await this.#loadForDrill(runbook, set)
    const differing = describeTopologyMismatch(loaded, present)
    if (differing.length > 0 && !remakeWorld)
      refuseField(
        'remakeWorld',
        `this world has a different topology (${differing.join('; ')}). Allow it to be recreated to run this runbook`,
      )
    const { state, holder } = await inspectWorldLock(this.#context.docker, this.#name, this.#watch.world)
    if (state === 'held') throw new ActionRefused(worldLockedError(this.#name, holder).message)
    const logFile = drillLogFile(this.#name)
    const detached = startDetached({
      program: [
        'src/cli/main.ts',
        'run',
        runbook,
        '--world',
        this.#name,
        ...set.flatMap((each) => ['--set', each]),
        ...(requiresApproval(loaded) ? ['--approve-in-dashboard'] : []),
        ...(differing.length > 0 ? ['--recreate', '--yes'] : []),
      ],
      cwd: process.cwd(),
      logFile,
      environment: this.#context.environment,
    })
    const { observed } = this.#watch
    const launch = { runbook, sinceMs: Date.now(), ended: null }
    observed.launch = launch
    const reportExit = async (exitCode: number): Promise<void> => {
      const words = lastLines(await readFile(logFile, 'utf8').catch(() => ''), 1).slice(0, 400)
      observed.launch = { ...launch, ended: { exitCode, words } }
      this.#watch.changed()
    }
    void detached.ended.then(reportExit)
    this.#watch.note('drill', `${runbook} started from the dashboard`)
    return `${runbook} is starting`
  }

  async #loadForDrill(runbook: string, set: readonly string[]): Promise<LoadedRunbook> {
    const world = this.#watch.observed.topology
    if (!(await namedRunbooks(world?.file)).has(runbook)) refuseField('runbook', 'expected one of the listed runbooks')
    const { valid, problems } = await loadRunbooks([runbook], { world, set, canApprove: true })
    if (valid[0] !== undefined) return valid[0]
    const fieldProblems = problems.map((message) => ({ field: 'set', message }))
    throw new ActionRefused('the runbook is invalid with these settings', fieldProblems)
  }

  async approve({ id, approved }: z.infer<typeof approvalRequest>): Promise<string> {
    const drill = await readLiveDrill(this.#name)
    if (drill?.approval?.id !== id || !isAlive(drill.pid))
      throw new ActionRefused('this approval is no longer pending: it was answered elsewhere, or the drill has ended')
    const path = approvalFile(this.#name)
    const answer: ApprovalAnswer = { id, approved, from: 'dashboard' }
    await mkdir(dirname(path), { recursive: true })
    // Renamed into place, so that the drill never reads half of it.
    await writeFile(`${path}.${process.pid}`, JSON.stringify(answer))
    await rename(`${path}.${process.pid}`, path)
    this.#watch.note(approved ? 'approved' : 'declined', drill.approval.question)
    return approved ? 'approved' : 'declined: the drill heals and ends'
  }
}
