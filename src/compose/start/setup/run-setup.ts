// Runs the topology's `setup` commands and requests, each once in a world.
import { hash } from 'node:crypto'
import type { ReadyOptions } from '#world/deployment.ts'
import { type HttpTemplate, placeholder, splitUrl } from '#schema/load/http-template.ts'
import { type SetupReply, setupReply, type SetupRequest, type SetupResponse } from '#schema/load/setup.ts'
import type { ContainerFacts } from '#schema/topology/service.ts'
import { EditNeeded, messageOf } from '#util/errors.ts'
import { redactMarked } from '#util/issued-secrets.ts'
import { mapStrings } from '#util/json-strings.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import { retryUntilSuccess, throwIfInterrupted, untilInterrupted, waitUntil } from '#util/wait.ts'
import type { Definition } from '../../load/definition.ts'
import { type ComposeWorld, findContainer, readMembers } from '../../health.ts'
import { internetAccessOf } from '../../load/permissions.ts'
import { readListeningPorts } from '../../load/ports.ts'
import { withoutNewEdges } from '../../search/counters.ts'
import {
  findSignsOfStart,
  findUnservingApps,
  patienceMs,
  remainingMs,
  retryAfterStart,
  visitHomePage,
} from '../start-evidence.ts'
import { isCommand, type SetupCommand } from '../../load/topology-schema.ts'
import { activeDependenciesOf, type Instance, membersOf } from '../../topology.ts'
import { readSetupRecord, recordingTraffic, type SetupRecord, stepOf, writeSetupRecord } from './setup-record.ts'
import { startWaitingServices } from '../start-order.ts'
import { formatResponse } from './symptoms.ts'

const maxOutputLength = 20_000
const pollIntervalMs = 200
/** How long to wait for the health check of a service that listens. It may pass only after the setup command. */
const healthGraceMs = 15_000
/** How long to wait for a container's exit after a command has failed. Docker reports the end of the command first. */
const exitReportMs = 2000
/** The time that a load client gets to report that a request has timed out. */
const replyMs = 5000
/** A shorter captured value, such as an ID, is no secret: redacting it would hide ordinary words and numbers. */
const minSecretLength = 6
/** Matches a word that has the same meaning with and without quotes. */
const shellWord = /^[\w@%+=:,./-]+$/

type Output = readonly [stdout: string, stderr: string]

type FailedReply = Extract<SetupReply, { problem: string }>

export class SetupRequestFailed extends EditNeeded {
  /** The request's position in `setup`. */
  readonly index: number
  /** It has no secrets. */
  readonly reply: FailedReply

  constructor(message: string, index: number, reply: FailedReply) {
    super(message)
    this.index = index
    this.reply = reply
  }
}

export interface SetupResult {
  /** The captured values, by placeholder. */
  readonly values: Record<string, string>
  readonly secrets: string[]
  /** Whether this call ran a step, after which services may still be starting. */
  hasRun: boolean
}

function hasCrashed(facts: ContainerFacts | undefined): boolean {
  return facts?.state === 'restarting' || (facts?.state === 'exited' && facts.exitCode !== 0)
}

/**
 * Shortens an output to its first and last lines. The error comes first in a usage text or a Java stack trace, and last
 * in a log or a Python traceback.
 */
function bothEnds(output: string): string {
  const lines = output.split('\n').map((line) => line.slice(0, 500))
  return (lines.length <= 20 ? lines : [...lines.slice(0, 7), '…', ...lines.slice(-12)]).join('\n')
}

/** @throws EditNeeded if a shell would alter or execute a value */
export function argvOf(
  command: SetupCommand['command'],
  values: SetupResult['values'],
  locate: (message: string) => string,
): readonly string[] {
  for (const [name, value] of Object.entries(values)) {
    if (typeof command !== 'string' || !command.includes(`{${name}}`) || shellWord.test(value)) continue
    const message = `a shell would interpret characters in the value of {${name}}. Write the command as a list, such as [PROGRAM, '{${name}}'].`
    throw new EditNeeded(locate(message))
  }
  const argv = typeof command === 'string' ? ['sh', '-c', command] : command
  return argv.map((word) => word.replaceAll(placeholder, (match, name: string) => values[name] ?? match))
}

class Setup {
  readonly #world: ComposeWorld
  readonly #definition: Definition
  readonly #options: ReadyOptions
  /** Set if the current command began although a service was not ready. */
  #isPremature = false
  /** The services that have already run a command. A worker never listens, and must not delay every command. */
  readonly #usedInPlace = new Set<Instance>()
  readonly #result: SetupResult = { values: {}, secrets: [], hasRun: false }
  readonly #cookies: SetupRequest['cookies'] = []
  /** The texts of the steps so far. */
  readonly #texts: string[] = []
  readonly #beforeRequests: () => Promise<void>
  #hasSent = false

  constructor(world: ComposeWorld, definition: Definition, options: ReadyOptions, beforeRequests: () => Promise<void>) {
    this.#world = world
    this.#definition = definition
    this.#options = options
    this.#beforeRequests = beforeRequests
  }

  async run(): Promise<SetupResult> {
    const { settings, setupRequests } = this.#definition
    if (settings.setup.length === 0) return this.#result
    const record = await readSetupRecord(this.#world)
    for (const [index, step] of settings.setup.entries()) {
      if (!record.steps.includes(stepOf(step, index))) {
        record.steps.push(stepOf(step, index))
        await writeSetupRecord(this.#world, record)
      }
      if (isCommand(step)) await this.#runCommand(index, step, record)
      else await this.#runRequest(index, setupRequests.get(index)!, record)
    }
    if (this.#result.hasRun) await this.#restartCrashed(this.#world.topology.instances)
    return this.#result
  }

  /** The name of a step in the record. A step that is listed twice runs twice. */
  #identify(step: unknown): string {
    const text = JSON.stringify(step)
    this.#texts.push(text)
    return hash('sha256', this.#texts.filter((earlier) => earlier === text).join())
  }

  #locate(index: number, message: string): string {
    return this.#definition.file.describe({ path: ['setup', index], message })
  }

  async #runCommand(index: number, command: SetupCommand, record: SetupRecord): Promise<void> {
    const argv = argvOf(command.command, this.#result.values, (message) => this.#locate(index, message))
    const id = this.#identify([command.in, argv])
    if (record.outputs[id] === undefined) {
      record.outputs[id] = await this.#onceStarted(index, () => this.#execute(index, command, argv, record))
      await writeSetupRecord(this.#world, record)
    }
    await this.#capture(index, command, record.outputs[id])
  }

  async #runRequest(index: number, request: HttpTemplate, record: SetupRecord): Promise<void> {
    const { capture = {}, ...sent } = request
    const id = this.#identify(sent)
    let response = record.responses[id]
    if (response === undefined || Object.keys(capture).some((name) => response?.values[name] === undefined)) {
      response = await this.#onceStarted(index, () => this.#send(index, request, record))
      record.responses[id] = response
      await writeSetupRecord(this.#world, record)
    }
    this.#cookies.push(response.cookies)
    for (const [name, value] of Object.entries(response.values)) await this.#define(name, value)
  }

  async #waitUntilServing({ url }: HttpTemplate): Promise<void> {
    const [world, definition] = [this.#world, this.#definition]
    await this.#restartCrashed(world.topology.instances)
    await this.#beforeRequests()
    // The load client may still be starting.
    const { origin } = new URL(splitUrl(url)[0])
    await retryUntilSuccess(() => visitHomePage(world, origin), remainingMs(definition, this.#options), this.#options)
    const { instances, apps = [] } = world.topology
    const awaited = instances.filter(({ service, isDormant }) => !isDormant && apps.includes(service))
    async function isServing(containers: readonly ContainerFacts[]): Promise<boolean> {
      // An app that waits for the health of its database has not been started yet.
      if (awaited.some((app) => findContainer(containers, app)?.state === 'created')) return false
      return (await findUnservingApps(world, definition)).length === 0
    }
    await this.#waitAWhile('setup waits until the app serves requests', isServing)
  }

  async #send(index: number, request: HttpTemplate, record: SetupRecord): Promise<SetupResponse> {
    const world = this.#world
    const { signal, note, say } = this.#options
    if (!this.#hasSent) await this.#waitUntilServing(request)
    this.#hasSent = true
    note?.(`sending setup[${index}]`)
    const timeoutMs = Math.ceil(Math.max(1, remainingMs(this.#definition, this.#options)))
    const secrets = [...this.#definition.secrets, ...this.#result.secrets]
    const body: SetupRequest = { request, values: this.#result.values, cookies: this.#cookies, secrets, timeoutMs }
    const call = { method: 'POST', path: '/setup', body, reply: setupReply, timeoutMs: timeoutMs + replyMs } as const
    const reply = await recordingTraffic(world, record, () =>
      untilInterrupted(world.gateway.control(`client.${world.topology.home}`, call), signal),
    )
    if ('problem' in reply) {
      const lines = [this.#locate(index, `the request failed: ${reply.problem}. Correct it, and try again.`)]
      if (reply.response !== undefined) lines.push(formatResponse(reply.response))
      const redact = (text: string): string => redactMarked(world.redact(text), new Set())
      throw new SetupRequestFailed(redact(lines.join('\n')), index, mapStrings(reply, redact))
    }
    say?.(`sent setup[${index}]`)
    this.#result.hasRun = true
    return reply
  }

  #onceStarted<Result>(index: number, execute: () => Promise<Result>): Promise<Result> {
    const { instances, allow } = this.#world.topology
    const maySend = instances.every(({ source }) => internetAccessOf(allow, source) !== 'startup')
    const findSigns = () => findSignsOfStart(this.#world, this.#definition, { maySend })
    this.#isPremature = false
    return retryAfterStart(
      this.#definition,
      this.#options,
      { name: `setup[${index}]`, findSigns, wasPremature: () => this.#isPremature },
      execute,
    )
  }

  #instanceOf(name: string): Instance {
    return this.#world.topology.instances.find(({ source }) => source === name)!
  }

  async #restartCrashed(instances: readonly Instance[]): Promise<void> {
    const containers = await this.#world.containers()
    for (const instance of instances.filter((candidate) => hasCrashed(findContainer(containers, candidate)))) {
      // A restart policy may wait up to a minute, so the service is restarted here.
      await this.#world.stop([instance], undefined, 'firedrill')
      await this.#world.launch(instance)
    }
  }

  /**
   * Waits for `isReady` for a limited time, and does not fail if that runs out, because the setup command may be what
   * makes the service ready. If it is not, the command's own output shows the problem.
   */
  async #waitAWhile(text: string, isReady: (containers: readonly ContainerFacts[]) => Promise<boolean>): Promise<void> {
    const poll = async (): Promise<readonly string[]> => {
      const containers = await this.#world.containers()
      if (await isReady(containers)) return []
      await startWaitingServices(this.#world, this.#definition)
      return [text]
    }
    const { signal, note } = this.#options
    const unmet = await waitUntil(poll, patienceMs(this.#definition, this.#options), signal, note, pollIntervalMs)
    this.#isPremature ||= unmet.length > 0
  }

  /** Waits until the service has started, or has shown that it cannot. */
  async #waitForService(instance: Instance): Promise<void> {
    const world = this.#world
    const hasPrimary = async () => (await readMembers(world)).some(({ role }) => role === 'primary')
    if (instance.role !== 'replica' && membersOf(world.topology).length > 0)
      await this.#waitAWhile('setup waits for the database', hasPrimary)
    const { apps = [] } = world.topology
    const dependencies = activeDependenciesOf(world.topology)
    const stores = dependencies.filter(({ service, isPrimary }) => !isPrimary && !apps.includes(service))
    // A command that runs in a store does not wait for the other stores, because they may need it in order to start.
    if (!dependencies.some(({ service }) => service === instance.service && !apps.includes(service)))
      for (const store of stores)
        await this.#waitAWhile(`setup waits for ${store.service}`, async () =>
          (await readListeningPorts(world, store)).includes(store.port),
        )
    // The service may have crashed only because it lacked the database, or the previous command.
    await this.#restartCrashed([instance])
    let listensSinceMs: number | undefined
    await this.#waitAWhile(`setup waits until ${instance.source} is healthy or listens`, async (containers) => {
      const { state, health } = findContainer(containers, instance) ?? {}
      if (state !== 'running') return state !== 'created'
      if (health === 'healthy' || health === 'unhealthy') return true
      if ((await readListeningPorts(world, instance)).length === 0) return this.#usedInPlace.has(instance)
      listensSinceMs ??= performance.now()
      return health === undefined || performance.now() - listensSinceMs > healthGraceMs
    })
  }

  /**
   * Runs a command in a service. If the service is not running or crashes, the command runs in a temporary copy of its
   * container, as with `docker compose run`.
   */
  async #runIn(instance: Instance, argv: readonly string[]) {
    const world = this.#world
    const { signal } = this.#options
    const timeoutMs = Math.ceil(Math.max(1, remainingMs(this.#definition, this.#options)))
    const sinceMs = await world.runningSinceMs(instance)
    if (sinceMs !== null) {
      const execution = world.exec(instance, argv, timeoutMs)
      const result = await untilInterrupted(
        execution.catch(() => null),
        signal,
      )
      // If the service has crashed, it has taken the command with it.
      if (result?.exitCode !== 0) await world.sleep(exitReportMs)
      const hasSurvived = (await world.runningSinceMs(instance)) === sinceMs
      if (hasSurvived) this.#usedInPlace.add(instance)
      if (result?.exitCode === 0 || hasSurvived) return execution
    }
    return world.execInCopy(instance, argv, timeoutMs, signal)
  }

  async #execute(
    index: number,
    { in: name }: SetupCommand,
    argv: readonly string[],
    record: SetupRecord,
  ): Promise<Output> {
    const { signal, note, say } = this.#options
    const instance = this.#instanceOf(name)
    const previous = this.#instanceOf(this.#definition.settings.setup.slice(0, index).findLast(isCommand)?.in ?? name)
    // This command may rely on a service that the previous one has enabled to start.
    if (previous !== instance && hasCrashed(findContainer(await this.#world.containers(), previous)))
      await this.#waitForService(previous)
    await this.#waitForService(instance)
    note?.(`running setup[${index}] in ${name}`)
    const execution = withoutNewEdges(this.#world, instance, () =>
      recordingTraffic(this.#world, record, () => this.#runIn(instance, argv)),
    )
    const { exitCode, stdout, stderr } = await execution.catch((error: unknown) => {
      throwIfInterrupted(signal)
      return { exitCode: null, stdout: '', stderr: messageOf(error) }
    })
    const output: Output = [stdout.slice(-maxOutputLength).trim(), stderr.slice(-maxOutputLength).trim()]
    if (/exec: \W*sh\b|exec sh failed/.test(output.join()))
      throw this.#failure(
        index,
        `${name} has no shell. Write the command as a list, such as [PROGRAM, ARGUMENT].`,
        output,
      )
    if (exitCode === null)
      throw this.#failure(
        index,
        `the command did not complete in ${name} before the time for the startup ran out. Raise "ready-within", or correct the command.`,
        output,
      )
    if (exitCode !== 0)
      throw this.#failure(
        index,
        `the command exited with status ${exitCode} in ${name}. Correct it, and try again.`,
        output,
      )
    say?.(`ran setup[${index}] in ${name}`)
    this.#result.hasRun = true
    return output
  }

  async #capture(index: number, { capture }: SetupCommand, output: Output): Promise<void> {
    for (const [name, { regex }] of Object.entries(capture)) {
      const [match, value = match] = output.map((text) => new RegExp(regex).exec(text)).find(Boolean) ?? []
      if (!value) throw this.#failure(index, `the output has no ${name}. Correct "capture".`, output)
      await this.#define(name, value)
    }
  }

  async #define(name: string, value: string): Promise<void> {
    this.#result.values[name] = value
    if (value.length < minSecretLength) return
    this.#result.secrets.push(value)
    await this.#world.storeSecrets([value])
  }

  /** Returns the error for a failed command. A token that was not captured can be redacted only by its appearance. */
  #failure(index: number, message: string, output: Output): EditNeeded {
    const ends = output.filter(Boolean).map((text) => bothEnds(redactMarked(this.#world.redact(text), new Set())))
    const shown = ends.length === 0 ? 'It printed nothing.' : quoteOutput(ends.join('\n'))
    return new EditNeeded(`${this.#locate(index, message)}\n${shown}`)
  }
}

/**
 * @param beforeRequests must end the internet access of the startup, because an app could forward a request
 * @throws EditNeeded with the output of the step that failed
 */
export function runSetup(
  world: ComposeWorld,
  definition: Definition,
  options: ReadyOptions,
  beforeRequests: () => Promise<void>,
): Promise<SetupResult> {
  return new Setup(world, definition, options, beforeRequests).run()
}
