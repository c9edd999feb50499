// Gives the load clients the current workload, completes it if necessary, and waits until it works from every client.
import { proveWanPath, type ReadyOptions } from '#stacks/plugin.ts'
import {
  finalReadReply,
  requestsOf,
  verifyReply,
  type VerifyRequest,
  workloadFile,
  workloadReply,
  type WorkloadSettings,
  type WrittenKey,
} from '#schema/load/driver.ts'
import { type ResponseSummary, splitUrl } from '#schema/load/http-template.ts'
import { areasOf, valueForSite } from '#schema/topology/layout.ts'
import type { Target } from '#schema/topology/service.ts'
import type { Area, Region } from '#schema/topology/sites.ts'
import { topologyDifferences } from '#schema/topology/topology-difference.ts'
import { EditNeeded, EnvironmentError, messageOf } from '#util/errors.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import { retryUntilSuccess, waitUntil } from '#util/wait.ts'
import { waitForDependencies } from './database/reachable.ts'
import { type Definition, reloadDefinition } from './definition.ts'
import { type ComposeWorld, findContainer, findHealthProblems, type HealthProblem } from './health.ts'
import { findInstances } from './placement.ts'
import { readListeningPorts } from './ports.ts'
import { addRequests } from './search/find-requests.ts'
import type { SetupResult } from './setup/run-setup.ts'
import { findSetupHint, formatResponse, lacksSchema } from './setup/symptoms.ts'
import { explain, finishSetup, isStarting, startupChange, waitUntilResolved } from './startup.ts'
import { servingRegions } from './steering.ts'
import { hasHttpWorkload } from './topology.ts'

const verifyTimeoutMs = 15_000
/** A server that is initializing may reject a correct request for a few seconds. */
const minGraceMs = 15_000
/** A proxy returns these until its backend has started. */
const gatewayErrors = [502, 503, 504]

const workloadHints = {
  credentials: 'the credentials were rejected',
  contract: 'the workload is faulty',
  unavailable: 'the workload does not work',
}

interface WorkloadProblem extends HealthProblem {
  readonly isPermanent: boolean
  readonly response?: ResponseSummary | undefined
}

/** Makes every client write a key and read it back. @param keys receives each client's key */
export async function verifyWorkload(
  world: ComposeWorld,
  body: VerifyRequest,
  keys?: Map<Area, WrittenKey>,
): Promise<readonly WorkloadProblem[]> {
  const call = { method: 'POST', path: '/verify', body, reply: verifyReply, timeoutMs: verifyTimeoutMs } as const
  const areas = areasOf(world.topology)
  const problems = areas.map(async (site) => {
    const { problem, response, written } = await world.gateway
      .control(`client.${site}`, call)
      .catch((error: unknown) => verifyReply.parse({ problem: { cause: 'unavailable', message: messageOf(error) } }))
    if (written) keys?.set(site, written)
    if (problem === null) return []
    const target: Target = { site, service: world.topology.driver === 'command' ? 'driver' : 'client' }
    // The app may as well reject the client's address, or lack its setup.
    const hint = workloadHints[response && problem.cause === 'contract' ? 'unavailable' : problem.cause]
    const message = `${hint}${areas.length > 1 ? ` (client in ${site})` : ''}: ${quoteOutput(problem.message)}`
    return [{ target, message, response, isPermanent: problem.cause !== 'unavailable' }]
  })
  return (await Promise.all(problems)).flat()
}

/** The final read asks each client for the keys of all clients. Returns a message for each client that lacks one. */
export async function findUnsharedKeys(world: ComposeWorld, keys: ReadonlyMap<Area, WrittenKey>): Promise<string[]> {
  const body = { writes: [...keys.values()] }
  const call = { method: 'POST', path: '/final-read', body, reply: finalReadReply, timeoutMs: verifyTimeoutMs } as const
  const problems = [...keys.keys()].map(async (site) => {
    const reply = await world.gateway.control(`client.${site}`, call).catch(messageOf)
    if (typeof reply === 'string') return `the client in ${site} cannot read the other clients' keys (${reply})`
    const [writer] = [...keys].find(([, { key }]) => !reply.present.includes(key)) ?? []
    return writer === undefined ? [] : `the client in ${site} does not find a key that the client in ${writer} wrote`
  })
  return (await Promise.all(problems)).flat()
}

/** Describes a request to a service that listens only on other ports. */
async function findWrongPort(world: ComposeWorld, { clients, outline }: Definition): Promise<string | undefined> {
  const { driver } = Object.values(clients)[0]!
  if (driver.kind !== 'http' && driver.kind !== 'check') return undefined
  const requests = Object.values(requestsOf(driver)).flat()
  for (const origin of new Set([...(driver.login ?? []), ...requests].map(({ url }) => splitUrl(url)[0]))) {
    const { hostname, port, protocol } = new URL(origin)
    const [instance] = findInstances(outline, world.topology.instances, hostname)
    const listening = instance === undefined ? [] : await readListeningPorts(world, instance)
    const wanted = Number(port || (protocol === 'https:' ? 443 : 80))
    if (listening.length > 0 && !listening.includes(wanted))
      return `${hostname} listens on port ${listening.join(', ')}, not on ${wanted}.`
  }
  return undefined
}

/** Returns the problem if, in a healthy stack, it points to a wrong request rather than a slow start. */
async function asMistake(
  world: ComposeWorld,
  definition: Definition,
  problem: WorkloadProblem,
): Promise<WorkloadProblem | undefined> {
  if (problem.response !== undefined) {
    const { status } = problem.response
    const awaitsWorker = status < 300 && world.topology.effect !== undefined
    return awaitsWorker || gatewayErrors.includes(status) ? undefined : problem
  }
  const remedy = await findWrongPort(world, definition)
  return remedy === undefined ? undefined : { ...problem, remedy }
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

/** The most frequent lookup is the likeliest to belong to a request that keeps failing. */
async function suspectThirdParties({ wan }: ComposeWorld): Promise<readonly string[]> {
  const [first] = (await wan.readThirdPartyLookups().catch(() => [])).toSorted(
    (left, right) => right.count - left.count,
  )
  if (first === undefined) return []
  return [
    `A service tried to reach ${first.host}, which is outside the stack. If the app needs it, add a stub with that network alias to the compose file.`,
  ]
}

async function refusalOf(world: ComposeWorld, definition: Definition, problem: WorkloadProblem): Promise<Error> {
  const { response, remedy, isOfContainer } = problem
  const error = await explain(world, definition, problem)
  // The edit of any other workload needs a new world.
  if (!hasHttpWorkload(world.topology)) return error
  const lines = [error.message]
  if (response !== undefined) lines.push(formatResponse(response))
  const hint = remedy ?? (response && (await findSetupHint(world, response)))
  if (hint !== undefined) lines.push(hint)
  else if (response !== undefined && response.status >= 500)
    lines.push('See ./firedrill logs SERVICE. If the app is still starting, raise "ready-within".')
  else if (!isOfContainer) lines.push('Edit the workload, and test it with ./firedrill try-workload.')
  if (hint === undefined && (isOfContainer || (response?.status ?? 0) >= 500))
    lines.push(...(await suspectThirdParties(world)))
  return new EditNeeded(lines.join('\n'))
}

/**
 * `starting` and `edited` mean that the workload has never worked, and `edited` that the services have been running
 * for a while. A `proven` workload may be waiting for the stack to recover.
 */
type Stage = 'starting' | 'edited' | 'proven'

/** Returns the key that each client wrote. Without a workload, waits only until the stack is healthy. */
async function waitUntilUsable(
  world: ComposeWorld,
  definition: Definition,
  options: ReadyOptions,
  stage: Stage,
): Promise<ReadonlyMap<Area, WrittenKey>> {
  const { workload, 'ready-within': withinMs } = definition.settings
  const keys = new Map<Area, WrittenKey>()
  const fullGraceMs = Math.max(minGraceMs, withinMs / 12)
  let graceMs = stage === 'edited' ? 0 : fullGraceMs
  let failing: { problem: WorkloadProblem; readonly sinceMs: number } | undefined
  let unanswered: WorkloadProblem | undefined
  const findProblems = async (): Promise<readonly HealthProblem[]> => {
    const problems = await findHealthProblems(world)
    if (problems.length > 0) graceMs = fullGraceMs
    // Jobs and health checks may still be creating users and tables. A failed role probe may mean a wrong password.
    const isRunning = problems.every(({ isOfContainer }) => isOfContainer !== true)
    const failed = isRunning && workload !== undefined ? await verifyWorkload(world, { withSetup: true }, keys) : []
    unanswered = problems.length === 0 && stage !== 'proven' && hasHttpWorkload(world.topology) ? failed[0] : undefined
    let mistake = failed.find(({ isPermanent }) => isPermanent)
    if (unanswered !== undefined) mistake ??= await asMistake(world, definition, unanswered)
    if (!isRunning && stage !== 'proven') mistake = await findUnmigrated(world, problems)
    if (mistake === undefined) {
      // A service in a crash loop also runs from time to time.
      if (!failing?.problem.isOfContainer) failing = undefined
      return [...problems, ...failed.slice(0, 1)]
    }
    if (failing === undefined || failing.problem.isOfContainer !== mistake.isOfContainer)
      failing = { problem: mistake, sinceMs: performance.now() }
    // Our own repetitions of a rejected login may have triggered a rate limit.
    if (mistake.response?.status !== 429) failing.problem = mistake
    if (performance.now() - failing.sinceMs >= graceMs) throw await refusalOf(world, definition, failing.problem)
    return [mistake]
  }
  try {
    await waitUntilResolved(world, definition, options, findProblems)
  } catch (error) {
    if (unanswered === undefined || error instanceof EditNeeded || !(error instanceof EnvironmentError)) throw error
    const { response } = unanswered
    throw new EditNeeded(response ? `${error.message}\n${formatResponse(response)}` : error.message)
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
async function installWorkload(
  world: ComposeWorld,
  definition: Definition,
  setup: SetupResult,
  { signal }: ReadyOptions,
): Promise<boolean> {
  const replies = areasOf(world.topology).map(async (site) => {
    const body = workloadOf(definition, site, setup)
    const call = { method: 'PUT', path: '/workload', body, reply: workloadReply, timeoutMs: verifyTimeoutMs } as const
    // The client may still be starting.
    const reply = await retryUntilSuccess(
      () => world.gateway.control(`client.${site}`, call),
      definition.settings['ready-within'],
      { signal },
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
  await addRequests(world, definition, options)
  const completed = await reloadDefinition(definition.topology)
  await installWorkload(world, completed, setup, options)
  return completed
}

/** Applies the file's `setup` and workload to the world, and returns the resulting definition. */
async function applyDefinition(world: ComposeWorld, stated: Definition, options: ReadyOptions): Promise<Definition> {
  // `fault heal` must also work while the file is being edited. It needs the file only for a recreated client.
  const isSkipped = options.recreated?.length === 0 || topologyDifferences(stated.topology, world.topology).length > 0
  const settings = isSkipped ? { ...stated.settings, setup: [] } : stated.settings
  const setup = await finishSetup(world, { ...stated, settings }, options)
  if (await isStarting(world)) await waitForDependencies(world, stated, options)
  if (!isSkipped && [stated.topology, world.topology].every(hasHttpWorkload))
    return completeWorkload(world, stated, setup, options)
  if (await isStarting(world)) await waitUntilUsable(world, stated, options, 'starting')
  return stated
}

/** @throws EnvironmentError if the stack or its workload does not work, or if traffic bypasses the WAN */
export async function waitUntilReady(
  world: ComposeWorld,
  stated: Definition,
  options: ReadyOptions,
): Promise<readonly Region[]> {
  const definition = await applyDefinition(world, stated, options)
  await world.wan.removeLinkChange(startupChange)
  await proveWanPath(world)
  const keys = await waitUntilUsable(world, definition, options, 'proven')
  const lagMs = definition.settings['ready-within'] / 3
  const [unshared] = await waitUntil(() => findUnsharedKeys(world, keys), lagMs, options.signal, options.note)
  if (unshared !== undefined) {
    const message = `the driver was refused: after ${Math.round(lagMs / 1000)} s, ${unshared}. A read must find any client's key in the store, without state in the driver's memory. If replication takes longer, raise "ready-within".`
    throw new EnvironmentError(definition.file.describe({ path: ['workload'], message }))
  }
  return servingRegions(world.topology)
}
