// Gives the load clients the current workload, completes it if necessary, and waits until it works from every client.
import { firedrill } from '#world/host/checkout.ts'
import { proveWanPath } from '#chaos/proof/wan-path.ts'
import type { ReadyOptions } from '#world/deployment.ts'
import {
  finalReadReply,
  templatesOf,
  workloadFile,
  workloadReply,
  type WorkloadSettings,
  type WrittenKey,
} from '#schema/load/driver.ts'
import { splitUrl } from '#schema/load/http-template.ts'
import { responseOf, trialCall, type TrialReply } from '#schema/load/trial.ts'
import { areasOf, nearestRegion, valueForSite } from '#schema/topology/layout.ts'
import type { Target } from '#schema/topology/service.ts'
import type { Area, Region } from '#schema/topology/sites.ts'
import { topologyDifferences } from '#schema/topology/topology-difference.ts'
import { EditNeeded, EnvironmentError, messageOf } from '#util/errors.ts'
import { portOfUrl } from '#util/http.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import { retryUntilSuccess, untilInterrupted, waitUntil } from '#util/wait.ts'
import { tooManyRequests } from '#schema/load/operation.ts'
import { waitForDependencies } from './reachable.ts'
import { type Definition, reloadDefinition, withKeys } from '../load/definition.ts'
import { type ComposeWorld, findContainer, findHealthProblems, type HealthProblem } from '../health.ts'
import { findInstances } from '../load/placement.ts'
import { readListeningPorts } from '../load/ports.ts'
import { requireAcceptedPaths } from '../state/inventory.ts'
import { addRequests, waitForApps } from '../search/find-requests.ts'
import type { SetupResult } from './setup/run-setup.ts'
import { findSetupHint, lacksSchema } from './setup/symptoms.ts'
import { gatewayErrors, initializingMs, isHealthy, isWrongPort, remainingMs, visitHomePage } from './start-evidence.ts'
import { explain, finishSetup, isStarting, startupChange, waitUntilResolved } from './startup.ts'
import { servingRegions } from '../load/steering.ts'
import { recognize } from '../load/recognize.ts'
import { type ComposeTopology, hasHttpWorkload } from '../topology.ts'
import { explainProblem } from './trial.ts'
import { readableRegions } from '#extensions/registry.ts'

const callTimeoutMs = 15_000
/** After this time, the app's failing response is printed while the wait continues, so that the user can act early. */
const noticeAfterMs = 30_000

const workloadHints = {
  credentials: 'the credentials were rejected',
  contract: 'the workload is faulty',
  unavailable: 'the workload does not work',
  table: 'the written keys cannot be looked up',
}

interface WorkloadProblem extends HealthProblem {
  readonly isPermanent: boolean
  readonly trial?: TrialReply | undefined
}

type Keys = ReadonlyMap<Area, WrittenKey>

const isOfTable = ({ trial }: WorkloadProblem): boolean => trial?.problem?.kind === 'table'
const responseIn = ({ trial }: WorkloadProblem) => responseOf(trial?.problem?.request)

/**
 * Runs the trial of the installed workload in every client.
 * @param topology supplies the timeout, which may have been edited since the world was created
 */
export async function verifyWorkload(
  world: ComposeWorld,
  { withSetup }: Readonly<{ withSetup: boolean }>,
  topology: ComposeTopology = world.topology,
): Promise<{ readonly problems: readonly WorkloadProblem[]; readonly keys: Keys }> {
  const call = trialCall({ withSetup }, topology.defaults.timeout, { isStrict: withSetup && hasHttpWorkload(topology) })
  const serving = await readableRegions(world, [])
  const areas = areasOf(world.topology).filter((area) => serving.includes(nearestRegion(world.topology, area)))
  const keys = new Map<Area, WrittenKey>()
  const problems = areas.map(async (site) => {
    const trial = await world.gateway.control(`client.${site}`, call).catch((error: unknown): TrialReply => {
      return { requests: [], tables: [], problem: { kind: 'driver', cause: 'unavailable', message: messageOf(error) } }
    })
    const { problem, written } = trial
    if (written) keys.set(site, written)
    if (problem === null) return []
    const target: Target = { site, service: world.topology.driver === 'command' ? 'driver' : 'client' }
    // An unexpected response may not be the workload's fault: the app may reject the client's address, or not be set
    // up.
    const cause = problem.request && problem.cause === 'contract' ? 'unavailable' : problem.cause
    const hint = workloadHints[problem.kind === 'table' ? 'table' : cause]
    const message = `${hint}${areas.length > 1 ? ` (client in ${site})` : ''}: ${quoteOutput(problem.message)}`
    return [{ target, message, trial, isPermanent: problem.cause !== 'unavailable' }]
  })
  return { problems: (await Promise.all(problems)).flat(), keys }
}

/**
 * Verifies that every load client can read the keys that the others wrote, as the final read requires. Returns a
 * message for each client that cannot.
 */
export async function findUnsharedKeys(world: ComposeWorld, keys: Keys): Promise<string[]> {
  const body = { writes: [...keys.values()] }
  const call = { method: 'POST', path: '/final-read', body, reply: finalReadReply, timeoutMs: callTimeoutMs } as const
  const problems = [...keys.keys()].map(async (site) => {
    const reply = await world.gateway.control(`client.${site}`, call).catch(messageOf)
    if (typeof reply === 'string') return `the client in ${site} cannot read the other clients' keys (${reply})`
    const [writer] = [...keys].find(([, { key }]) => !reply.present.includes(key)) ?? []
    return writer === undefined ? [] : `the client in ${site} does not find a key that the client in ${writer} wrote`
  })
  return (await Promise.all(problems)).flat()
}

/** Whether health checks show that the service at this URL, or the apps behind that proxy, have started. */
async function hasPassedHealthCheck(world: ComposeWorld, { outline }: Definition, url: URL): Promise<boolean> {
  const { instances, apps = [] } = world.topology
  const hosts = findInstances(outline, instances, url.hostname)
  const isProxy = hosts.some(({ source }) => recognize(source, outline.services.get(source)!) === 'balancer')
  const checked = isProxy ? instances.filter(({ service }) => apps.includes(service)) : hosts
  return checked.length > 0 && (await Promise.all(checked.map((instance) => isHealthy(world, instance)))).every(Boolean)
}

/** Describes a request to a service that listens only on other ports. */
async function findWrongPort(world: ComposeWorld, definition: Definition) {
  const { driver } = Object.values(definition.clients)[0]!
  for (const origin of new Set(templatesOf(driver).map(({ url }) => splitUrl(url)[0]))) {
    const { hostname } = new URL(origin)
    const [instance] = findInstances(definition.outline, world.topology.instances, hostname)
    const listening = instance === undefined ? [] : await readListeningPorts(world, instance)
    const wanted = portOfUrl(new URL(origin))
    if (listening.length === 0 || listening.includes(wanted)) continue
    return {
      text: `${hostname} listens on port ${listening.join(', ')}, not on ${wanted}`,
      isCertain: await isWrongPort(world, definition, instance!, { wanted, listening }),
    }
  }
  return undefined
}

/**
 * Whether an app that is still starting can return this status. A server can return 404 or 500 for every URL until it
 * has deployed its app.
 */
const mayPrecedeStart = (status: number): boolean => status === 404 || status >= 500

/** Whether anything shows that the app has started, so that this response is its final answer. */
async function isFinalResponse(
  world: ComposeWorld,
  definition: Definition,
  problem: WorkloadProblem,
): Promise<boolean> {
  const response = responseIn(problem)!
  const { requests, problem: failure } = problem.trial!
  if (!mayPrecedeStart(response.status)) return true
  if (requests.some(({ status }) => status !== null && status < 400)) return true
  if ((await findSetupHint(world, response)) !== undefined) return true
  if (response.status >= 500 && (await suspectThirdParties(world)).length > 0) return true
  const url = URL.parse(failure!.request!.url)
  if (url === null) return false
  if (await hasPassedHealthCheck(world, definition, url)) return true
  const { response: home } = await visitHomePage(world, url.origin)
  return home !== undefined && !mayPrecedeStart(home.status)
}

/** Marks the problem as permanent if, in a healthy stack, it points to a wrong request rather than a slow start. */
async function assess(
  world: ComposeWorld,
  definition: Definition,
  problem: WorkloadProblem,
  stage: Stage,
): Promise<WorkloadProblem> {
  const kind = problem.trial?.problem?.kind
  // A worker may start later than the app.
  if (problem.isPermanent || kind === 'effect' || kind === 'overwritten') return problem
  const response = responseIn(problem)
  if (response !== undefined) {
    if (gatewayErrors.includes(response.status)) return problem
    return { ...problem, isPermanent: stage === 'edited' || (await isFinalResponse(world, definition, problem)) }
  }
  const port = await findWrongPort(world, definition)
  if (port === undefined) return problem
  return { ...problem, message: `${problem.message}; ${port.text}`, isPermanent: stage === 'edited' || port.isCertain }
}

/** Finds a service that keeps failing for lack of tables, although no job is creating them. */
async function findUnmigrated(
  world: ComposeWorld,
  problems: readonly HealthProblem[],
): Promise<WorkloadProblem | undefined> {
  const containers = await world.containers()
  const jobs = world.topology.instances.filter(({ role }) => role === 'job')
  if (jobs.some((job) => findContainer(containers, job)?.state === 'running')) return undefined
  for (const problem of problems) {
    const facts = problem.target && findContainer(containers, problem.target)
    if (facts?.state !== 'restarting' && facts?.health !== 'unhealthy') continue
    if (lacksSchema(await world.logs(facts, 15))) return { ...problem, isPermanent: true }
  }
  return undefined
}

/** Names the third parties that may explain a failing request. The most frequently looked-up host is the likeliest. */
async function suspectThirdParties({ wan }: ComposeWorld): Promise<readonly string[]> {
  const [first] = (await wan.readThirdPartyLookups().catch(() => [])).toSorted(
    (left, right) => right.count - left.count,
  )
  if (first === undefined) return []
  return [
    `A service tried to reach ${first.host}, which is outside the stack. If the app needs it, add a stub with that network alias to the compose file.`,
  ]
}

const detailsOf = ({ trial }: WorkloadProblem): readonly string[] => (trial === undefined ? [] : explainProblem(trial))

async function refusalOf(world: ComposeWorld, definition: Definition, problem: WorkloadProblem): Promise<Error> {
  const error = await explain(world, definition, problem)
  // Only an HTTP workload can be edited without a new world.
  if (!hasHttpWorkload(world.topology)) return error
  if (isOfTable(problem)) return new EditNeeded(error.message)
  const response = responseIn(problem)
  const isServerError = response !== undefined && response.status >= 500
  const lines = [error.message, ...detailsOf(problem)]
  const hint = response && (await findSetupHint(world, response))
  if (hint !== undefined) lines.push(hint)
  else if (isServerError)
    lines.push(`See ${firedrill} logs SERVICE. If the app was still starting, give it a health check.`)
  else if (!problem.isOfContainer) lines.push(`Edit the workload, and test it with ${firedrill} validate --workload.`)
  if (hint === undefined && (problem.isOfContainer || isServerError)) lines.push(...(await suspectThirdParties(world)))
  return new EditNeeded(lines.join('\n'))
}

/**
 * With `starting`, the workload has never worked, and the services may still be starting. With `edited`, it has never
 * worked either, but the services have been running for a while. With `proven`, it has worked before, so a failure may
 * only mean that the stack is still recovering. With `delayed`, it has just worked without the WAN's delays.
 */
type Stage = 'starting' | 'edited' | 'proven' | 'delayed'

/** Returns the key that each client wrote. Without a workload, waits only until the stack is healthy. */
async function waitUntilUsable(
  world: ComposeWorld,
  definition: Definition,
  options: ReadyOptions,
  initialStage: Stage,
): Promise<Keys> {
  let stage = initialStage
  const hasWorked = stage === 'proven' || stage === 'delayed'
  let keys: Keys = new Map()
  let failing: { problem: WorkloadProblem; readonly sinceMs: number } | undefined
  let unanswered: WorkloadProblem | undefined
  let noticeAtMs: number | undefined
  const test = async (): Promise<readonly WorkloadProblem[]> => {
    if (definition.settings.workload === undefined) return []
    const result = await untilInterrupted(
      verifyWorkload(world, { withSetup: stage !== 'delayed' }, definition.topology),
      options.signal,
    )
    keys = result.keys
    return result.problems
  }
  const announceWait = (problem: WorkloadProblem): void => {
    noticeAtMs ??= performance.now() + noticeAfterMs
    if (performance.now() < noticeAtMs) return
    noticeAtMs = Infinity
    const seconds = Math.round(remainingMs(definition, options) / 1000)
    const waiting = `the app may still be starting, so the wait continues for up to ${seconds} s. So far, ${problem.message}`
    options.say?.([waiting, ...detailsOf(problem)].join('\n'))
  }
  const findProblems = async (): Promise<readonly HealthProblem[]> => {
    const problems = await findHealthProblems(world)
    if (problems.length > 0 && stage === 'edited') stage = 'starting'
    // Jobs and health checks may still be creating users and tables. A failed role probe may mean a wrong password.
    const isRunning = problems.every(({ isOfContainer }) => isOfContainer !== true)
    const failed = isRunning ? await test() : []
    const isUnanswered = failed.length > 0 && problems.length === 0 && !hasWorked && hasHttpWorkload(world.topology)
    unanswered = isUnanswered ? await assess(world, definition, failed[0]!, stage) : undefined
    let mistake = [...failed, unanswered].find((problem) => problem?.isPermanent)
    if (!isRunning && !hasWorked) mistake = await findUnmigrated(world, problems)
    if (mistake === undefined) {
      // Keep a container's failure on record, because a service in a crash loop also runs from time to time.
      if (!failing?.problem.isOfContainer) failing = undefined
      if (unanswered !== undefined) announceWait(unanswered)
      return unanswered === undefined ? [...problems, ...failed.slice(0, 1)] : [unanswered]
    }
    if (failing === undefined || failing.problem.isOfContainer !== mistake.isOfContainer)
      failing = { problem: mistake, sinceMs: performance.now() }
    // Keep the earlier problem after a 429, because our own retries of a rejected login may have triggered a rate
    // limit.
    if (responseIn(mistake)?.status !== tooManyRequests) failing.problem = mistake
    // The tables are searched only after the app has accepted a write, so it has finished starting.
    const hasStarted = stage === 'edited' || isOfTable(mistake)
    const isLasting = hasStarted || performance.now() - failing.sinceMs >= initializingMs
    if (isLasting) throw await refusalOf(world, definition, failing.problem)
    return [mistake]
  }
  try {
    await waitUntilResolved(world, definition, options, findProblems)
  } catch (error) {
    if (unanswered === undefined || error instanceof EditNeeded || !(error instanceof EnvironmentError)) throw error
    throw new EditNeeded([error.message, ...detailsOf(unanswered)].join('\n'))
  }
  return keys
}

export function workloadOf(definition: Definition, area: Area, { values, secrets }: SetupResult): WorkloadSettings {
  const { driver, replicas } = valueForSite(definition.clients, area)
  const takesValues = driver.kind === 'http' || driver.kind === 'check'
  return {
    driver: takesValues ? { ...driver, values } : driver,
    replicas,
    secrets: [...definition.secrets, ...secrets],
  }
}

/** Returns whether a client had another workload. */
export async function installWorkload(
  world: ComposeWorld,
  definition: Definition,
  setup: SetupResult,
  options: ReadyOptions,
): Promise<boolean> {
  const replies = areasOf(world.topology).map(async (site) => {
    const body = workloadOf(definition, site, setup)
    const call = { method: 'PUT', path: '/workload', body, reply: workloadReply, timeoutMs: callTimeoutMs } as const
    // The client may still be starting.
    const reply = await retryUntilSuccess(
      () => world.gateway.control(`client.${site}`, call),
      remainingMs(definition, options),
      options,
    )
    await world.writeFile({ site, service: 'client' }, workloadFile, JSON.stringify(body))
    return reply
  })
  const isChanged = (await Promise.all(replies)).some((reply) => reply.isChanged)
  await world.adoptWorkload(definition.topology)
  return isChanged
}

/**
 * Installs and tests an HTTP workload. A missing workload is searched for, and added to the file.
 * @returns the definition with that addition
 * @throws EditNeeded
 */
export async function completeWorkload(
  world: ComposeWorld,
  definition: Definition,
  setup: SetupResult,
  options: ReadyOptions,
): Promise<Definition> {
  const isChanged = await installWorkload(world, definition, setup, options)
  const isSettled = isChanged && !options.isNew && !setup.hasRun
  const isMissing = definition.settings.workload === undefined
  if (options.recreated === undefined || isMissing)
    await waitUntilUsable(world, definition, options, isSettled ? 'edited' : 'starting')
  if (!isMissing) return definition
  if (options.withoutWorkload) {
    await waitForApps(world, definition, options)
    return definition
  }
  await addRequests(world, definition, options)
  const completed = await reloadDefinition(definition.topology)
  await installWorkload(world, completed, setup, options)
  return completed
}

interface StartedWorkload {
  readonly definition: Definition
  /** Whether the workload has had its trial. */
  readonly isTested: boolean
}

async function applyDefinition(
  world: ComposeWorld,
  stated: Definition,
  options: ReadyOptions,
): Promise<StartedWorkload> {
  // `fault heal` must also work while the file is being edited. It needs the file only for a recreated client.
  const isSkipped = options.recreated?.length === 0 || topologyDifferences(stated.topology, world.topology).length > 0
  const settings = isSkipped ? { ...stated.settings, setup: [] } : stated.settings
  const setup = await finishSetup(world, { ...stated, settings }, options)
  const isFirstStart = await isStarting(world)
  if (isFirstStart) await waitForDependencies(world, stated, options)
  if (!isSkipped && [stated.topology, world.topology].every(hasHttpWorkload)) {
    const definition = await completeWorkload(world, stated, setup, options)
    return { definition, isTested: definition === stated && options.recreated === undefined }
  }
  if (isFirstStart) await waitUntilUsable(world, stated, options, 'starting')
  return { definition: stated, isTested: isFirstStart }
}

/** Applies the file's `setup` and workload to the world. @throws EnvironmentError if one of them does not work */
export async function startWorkload(world: ComposeWorld, options: ReadyOptions): Promise<StartedWorkload> {
  const current = await reloadDefinition(world.topology)
  const stated = options.withoutWorkload ? await withKeys(current, { workload: undefined }, {}) : current
  const started = await applyDefinition(world, stated, { startedMs: performance.now(), ...options })
  if (options.recreated === undefined) await requireAcceptedPaths(world, started.definition)
  return started
}

/**
 * Switches the delays on, and returns the regions that serve.
 * @throws EnvironmentError if the stack or its workload does not work then, or if traffic bypasses the WAN
 */
export async function finishStartup(
  world: ComposeWorld,
  { definition, isTested }: StartedWorkload,
  options: ReadyOptions,
): Promise<readonly Region[]> {
  // Restart the `ready-within` deadline, so that the time spent searching for requests does not count against it.
  const later = { ...options, startedMs: performance.now() }
  const hasDelays = areasOf(world.topology).length > 1
  // This test comes first, because a search of the tables takes dozens of round trips.
  if (!isTested || hasDelays) await requireSharedKeys(world, definition, later)
  await world.wan.removeLinkChange(startupChange)
  await proveWanPath(world)
  if (hasDelays) await waitUntilUsable(world, definition, later, 'delayed')
  return servingRegions(world.topology)
}

async function requireSharedKeys(world: ComposeWorld, definition: Definition, options: ReadyOptions): Promise<void> {
  const keys = await waitUntilUsable(world, definition, options, 'proven')
  const poll = () => findUnsharedKeys(world, keys)
  const [unshared] = await waitUntil(poll, remainingMs(definition, options), options.signal, options.note)
  if (unshared !== undefined) {
    const message = `the clients cannot read each other's keys: after ${definition.settings['ready-within'] / 1000} s, ${unshared}. A read must find any client's key in the store, without state in the driver's memory. If replication takes longer, raise "ready-within".`
    throw new EnvironmentError(definition.file.describe({ path: ['workload'], message }))
  }
}
