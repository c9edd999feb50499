// Connects a command to an external system: asks for confirmation, starts the agent, and removes the test data.
import type { ChildProcess } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { describeConsent } from '#harness/drill/consent.ts'
import type { DrillOptions, DrillResult } from '#harness/drill/run-drill.ts'
import { parseDatabaseUrl } from '#protocol/database-url.ts'
import { teardownReply, teardownTimeoutMs, verifyReply } from '#protocol/driver.ts'
import { type ExternalSystem, localClient } from '#protocol/external.ts'
import type { Runbook } from '#protocol/runbook.ts'
import { EnvironmentError, messageOf } from '#runtime/errors.ts'
import { redactor } from '#runtime/secrets.ts'
import { openHostWorld } from '#world/host-world.ts'
import { liveFolder } from '#world/host/checkout.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { takeAgent } from './agent-process.ts'
import { drillProgress } from './drill-progress.ts'
import type { AgentReply, AgentSettings } from './host-agent.ts'
import { canPrompt, promptYesNo } from './prompt.ts'
import { printNotice } from './shared.ts'

export interface ExternalOptions {
  readonly yes?: true
  readonly dashboard?: boolean
  /** Absent for a watch. */
  readonly runbook?: Runbook
  readonly interrupted: AbortSignal
}

type Definition = Pick<AgentSettings, 'topology' | 'driver' | 'secrets'>

function describeData({ driver }: ExternalSystem, name: string): string {
  if (driver === 'kafka') return `the topic firedrill-${name}`
  if (driver === 'etcd') return `the keys firedrill/${name}:*`
  if (driver.startsWith('redis')) return `the keys firedrill:${name}:*`
  if (driver.startsWith('mongodb')) return `the keys ${name}:* in the collection firedrill_set`
  return `the keys ${name}:* in the tables firedrill_set and firedrill_items`
}

/** @throws EnvironmentError unless the user agrees to all that is sent */
async function confirm(
  { topology, driver, secrets }: Definition,
  name: string,
  rate: number,
  options: ExternalOptions,
): Promise<void> {
  const system = topology.external!
  const load = `${rate} operations per second to ${system.hosts.join(', ')} (at most ${system.maxRate} requests per second)`
  const consent = describeConsent(topology, secrets, options.runbook)
  if (!consent.isNeeded) return printNotice(`sending ${load}, all of them reads`)
  const url = driver.kind === 'url' ? parseDatabaseUrl(driver.url) : null
  let data = `It writes only ${describeData(system, name)}, and removes that data at the end.`
  if (url === null) data = "It writes with the topology's requests, and cannot remove that data."
  if (url?.scheme === 'kafka' && url.path) data = `It writes to the topic ${url.path}, where the messages remain.`
  if (system.isReadOnly) data = system.changingRequests?.length ? '' : 'The load only reads.'
  printNotice([`this sends ${load}. ${data}`.trim(), ...consent.lines].join('\n'))
  if (options.yes === true || (canPrompt() && (await promptYesNo('Continue?', options.interrupted)))) return
  throw new EnvironmentError('nothing was sent; confirm on a terminal, or pass --yes')
}

export class ExternalRun implements AsyncDisposable {
  readonly world: RunningWorld
  readonly #agent: ChildProcess
  readonly #closing = new AbortController()
  #dashboard: Promise<void> | undefined
  #removesData = false

  private constructor(world: RunningWorld, agent: ChildProcess) {
    this.world = world
    this.#agent = agent
  }

  /**
   * Starts the agent without writing anything, for example to read the keys of an earlier run.
   * @param name the run's `world.name`
   * @throws EnvironmentError if the agent cannot start
   */
  static async connect({ topology, driver, secrets }: Definition, name: string) {
    const folder = liveFolder(name)
    const child = takeAgent()
    child.stderr!.on('data', (text) => printNotice(`load client: ${redactor(secrets)(String(text))}`))
    const own = driver.kind === 'url' ? { ...driver, run: name } : driver
    const token = randomBytes(32).toString('hex')
    const settings: AgentSettings = { name, topology, secrets, driver: own, token, folder }
    child.send(settings)
    const crashed = once(child, 'exit').then(() => [{ problem: 'the load client exited while starting' }])
    const [reply] = (await Promise.race([once(child, 'message'), crashed])) as [AgentReply]
    if ('problem' in reply) throw new EnvironmentError(reply.problem)
    return new ExternalRun(openHostWorld(settings, reply.port), child)
  }

  /**
   * Asks for confirmation, creates the table and tests one write.
   * @param rate planned operations per second
   * @throws EnvironmentError if the user declines or the test fails
   */
  static async start(definition: Definition, rate: number, options: ExternalOptions) {
    const name = `external-${randomBytes(4).toString('hex')}`
    await confirm(definition, name, rate, options)
    const run = await ExternalRun.connect(definition, name)
    options.interrupted.throwIfAborted()
    run.removeDataAtEnd(true)
    const call = { method: 'POST', path: '/verify', body: { withSetup: true }, reply: verifyReply } as const
    const { problem } = await run.world.gateway.control(localClient, { ...call, timeoutMs: 30_000 })
    if (problem === null) {
      if (options.dashboard === true) await run.#startDashboard()
      return run
    }
    await run.#close()
    const hint =
      problem.cause === 'unavailable' ? '. Check that the URL leads to the primary, or use the read-only mode' : ''
    throw new EnvironmentError(`cannot start: ${problem.message}${hint}`)
  }

  /** The dashboard runs in this process, because the world ends with it. */
  async #startDashboard(): Promise<void> {
    await import('./stacks.ts')
    const { runDashboard } = await import('#lab/dashboard/run-dashboard.ts')
    const { announceDashboard } = await import('./world-manager.ts')
    const { promise: listening, resolve: onListening } = Promise.withResolvers<void>()
    const options = { source: this.world, world: this.world.name, say() {}, onListening, signal: this.#closing.signal }
    this.#dashboard = runDashboard(options).catch((error: unknown) =>
      printNotice(`the dashboard failed: ${messageOf(error)}`),
    )
    await Promise.race([this.#dashboard, listening.then(() => announceDashboard(this.world.name, true))])
  }

  /** Applies to disposal and to the death of this process. It is on after `start`, and off after `connect`. */
  removeDataAtEnd(isWanted: boolean): void {
    this.#removesData = isWanted
    this.#agent.send(isWanted)
  }

  /** Returns the reason why data may remain, or null. */
  async #close(): Promise<string | null> {
    await using world = this.world
    const call = { method: 'POST', path: '/teardown', reply: teardownReply, timeoutMs: 2 * teardownTimeoutMs } as const
    const removal = this.#removesData ? world.gateway.control(localClient, call) : null
    const problem = await removal?.then((reply) => reply.problem, messageOf)
    await new Promise((resolve) => this.#agent.send(false, resolve))
    if (this.#agent.connected) this.#agent.disconnect()
    this.#closing.abort()
    await this.#dashboard
    return problem ?? null
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { topology, name } = this.world
    const problem = await this.#close()
    if (problem !== null)
      printNotice(`could not remove the test data (${problem}); delete ${describeData(topology.external!, name)}`)
  }
}

export async function drillExternal(
  drill: Omit<DrillOptions, 'world' | 'progress' | 'signal'>,
  options: ExternalOptions,
): Promise<DrillResult> {
  const { runbook } = drill.loaded
  const { reloadTopology } = await import('#harness/runbook/topology-file.ts')
  const { topology, driver, secrets } = (await reloadTopology(runbook.topology))!
  await using run = await ExternalRun.start({ topology, driver: driver!, secrets }, runbook.load.rate, {
    ...options,
    runbook,
  })
  const { runDrill } = await import('#harness/drill/run-drill.ts')
  return await runDrill({ ...drill, secrets, world: run.world, progress: drillProgress, signal: options.interrupted })
}
