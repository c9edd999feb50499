// Distinguishes a stack that is still starting from a mistake in the topology, which need not wait for `ready-within`.
import type { ReadyOptions } from '#world/deployment.ts'
import { type VisitReply, visitReply } from '#schema/load/search.ts'
import { EditNeeded } from '#util/errors.ts'
import { waitUntil } from '#util/wait.ts'
import { statedPorts } from '../load/compose-model.ts'
import type { Definition } from '../load/definition.ts'
import { type ComposeWorld, findContainer } from '../health.ts'
import { readListeningPorts } from '../load/ports.ts'
import type { PageRequest } from '../search/port-pages.ts'
import { findServers } from '../search/entrances.ts'
import type { Instance } from '../topology.ts'

/** A proxy returns these statuses until its backend has started. */
export const gatewayErrors = [502, 503, 504]
/** A server that is initializing may reject a correct request for this long, even if it seems to have started. */
export const initializingMs = 15_000
/** The longest wait for a service before a step is tried anyway. If the step then fails, the wait continues. */
const tryAnywayAfterMs = 90_000
const pollMs = 1000
/** The fraction of one core that an app may use while it only waits for requests. */
const maxIdleCpuRatio = 0.05

export const moreTimeHint = 'If it needs more time, raise "ready-within".'

/** The time until the deadline that all steps of the startup share. */
export function remainingMs({ settings }: Definition, { startedMs = performance.now() }: ReadyOptions): number {
  return Math.max(0, startedMs + settings['ready-within'] - performance.now())
}

/**
 * How long to wait for a service before a step is tried anyway. It leaves time for the step itself, which may be what
 * the service needs in order to start.
 */
export function patienceMs(definition: Definition, options: ReadyOptions): number {
  return Math.min(tryAnywayAfterMs, remainingMs(definition, options) / 2)
}

export async function isHealthy(world: ComposeWorld, instance: Instance): Promise<boolean> {
  return findContainer(await world.containers(), instance)?.health === 'healthy'
}

/**
 * Whether a service that listens only on other ports will never open this one. It may open a management port first, as
 * Keycloak and RabbitMQ do.
 */
export async function isWrongPort(
  world: ComposeWorld,
  { outline }: Definition,
  instance: Instance,
  { wanted, listening }: Readonly<{ wanted: number; listening: readonly number[] }>,
): Promise<boolean> {
  if (await isHealthy(world, instance)) return true
  const { ports } = await world.declarationsOf(instance)
  const declared = [...statedPorts(outline.services.get(instance.source)!), ...ports]
  return !declared.includes(wanted) && listening.some((port) => declared.includes(port))
}

/** Sends a GET request from a load client, up to `count` times in a row. */
export function visit(
  world: ComposeWorld,
  { url, headers }: PageRequest,
  count = 1,
  from = world.topology.home,
): Promise<VisitReply> {
  const body = { url, headers, count }
  const call = { method: 'POST', path: '/visit', body, reply: visitReply, timeoutMs: 30_000 } as const
  return world.gateway.control(`client.${from}`, call)
}

export const visitHomePage = (world: ComposeWorld, origin: string) => visit(world, { url: `${origin}/`, headers: {} })

/**
 * Returns a message for each running service that does not serve yet.
 * @param maySend false while an app has internet access, because it could forward a request to a real server
 */
export async function findSignsOfStart(
  world: ComposeWorld,
  definition: Definition,
  { maySend }: Readonly<{ maySend: boolean }>,
): Promise<readonly string[]> {
  const { dependencies = [], instances } = world.topology
  const [containers, servers] = await Promise.all([world.containers(), findServers(world, definition)])
  const isUndecided = (instance: Instance): boolean => {
    const { state, health } = findContainer(containers, instance) ?? {}
    return state === 'running' && health !== 'healthy'
  }
  const [front] = servers.flatMap(({ entrances }) => entrances)
  const signs = servers
    .filter(
      ({ instance, hasStatedPort, isOnStatedPort }) =>
        isUndecided(instance) && (hasStatedPort ? !isOnStatedPort : !front),
    )
    .map(({ instance }) => `${instance.source} is not listening yet`)
  for (const store of dependencies) {
    const instance = instances.find(({ service }) => service === store.service)!
    if (isUndecided(instance) && (await readListeningPorts(world, store)).length === 0)
      signs.push(`${store.service} is not listening yet`)
  }
  if (signs.length > 0 || front === undefined || !maySend) return signs
  // The load client may not have started either.
  const { response, problem } = (await visitHomePage(world, front.origin).catch(() => undefined)) ?? {}
  const isStarting = problem === 'timeout' || gatewayErrors.includes(response?.status ?? 0)
  return isStarting ? [`${front.origin} is not ready (${problem})`] : []
}

/**
 * Returns a message for each app that is busy without any request, and has passed no health check. An app may open its
 * port long before it has its routes, and its status 404 then looks like that of an API without a home page.
 */
async function findBusyApps(world: ComposeWorld, definition: Definition): Promise<readonly string[]> {
  const signs = (await findServers(world, definition)).map(async ({ instance }) => {
    const { state, health } = findContainer(await world.containers(), instance) ?? {}
    if (state !== 'running' || health === 'healthy') return []
    const before = await world.statistics(instance)
    await world.sleep(pollMs)
    const after = await world.statistics(instance)
    const usedMs = (after.cpuMs ?? 0) - (before.cpuMs ?? 0)
    return usedMs > maxIdleCpuRatio * pollMs ? [`${instance.source} is still busy with its start`] : []
  })
  return (await Promise.all(signs)).flat()
}

/** Returns the signs of the start, or else the apps that are still busy. No app may have internet access for its start. */
export async function findUnservingApps(world: ComposeWorld, definition: Definition): Promise<readonly string[]> {
  const signs = await findSignsOfStart(world, definition, { maySend: true })
  return signs.length > 0 ? signs : findBusyApps(world, definition)
}

interface Start {
  /** The name of the step. */
  readonly name: string
  readonly findSigns: () => Promise<readonly string[]>
  /** Whether the step began although a service was not ready. */
  readonly wasPremature: () => boolean
}

/** Repeats a step that has failed while the stack was still starting, once it has started. @throws EditNeeded */
export async function retryAfterStart<Result>(
  definition: Definition,
  options: ReadyOptions,
  { name, findSigns, wasPremature }: Start,
  step: () => Promise<Result>,
): Promise<Result> {
  try {
    return await step()
  } catch (error) {
    if (!(error instanceof EditNeeded)) throw error
    const [sign] = await findSigns()
    if (sign === undefined && !wasPremature()) throw error
    if (sign !== undefined) options.say?.(`${name} did not succeed, and is tried again later, because ${sign}`)
    const signs = await waitUntil(findSigns, remainingMs(definition, options), options.signal, options.note, pollMs)
    if (signs.length === 0) return step()
    const unready = `the stack is not ready after ${definition.settings['ready-within'] / 1000} s: ${signs.join('; ')}`
    throw new EditNeeded(`${unready}. ${moreTimeHint} Otherwise, correct this:\n${error.message}`)
  }
}
