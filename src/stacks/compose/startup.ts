// Starts a compose stack and waits until it is healthy and its workload works from every client.
import {
  type PrepareContext,
  proveWanPath,
  type ReadyOptions,
  type StartContext,
  watchRivalPrimaries,
} from '#harness/plugin.ts'
import { finalReadReply, verifyReply, type VerifyRequest, type WrittenKey } from '#schema/driver.ts'
import { areasOf, sitesOf } from '#schema/layout.ts'
import type { Area, Region } from '#schema/sites.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { retryUntilSuccess, waitUntil } from '#util/wait.ts'
import { type Target, targetName, uplinkOf, wanTarget } from '#schema/service.ts'
import { composeKey } from '#schema/compose-file.ts'
import { lastLines } from '#util/child-process.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import { type Copies, copiesFolder } from './bind-mounts.ts'
import { copyMounts } from './copy-mounts.ts'
import type { Definition } from './definition.ts'
import { type ComposeWorld, findContainer, findHealthProblems, type HealthProblem, roleCommandFile } from './health.ts'
import { internetAccessOf } from './permissions.ts'
import { servingRegions } from './steering.ts'
import { composeServices, type ComposeTopology, podOf, relaysOf } from './topology.ts'

/** Compose files are tested without latency, and some fail to start with it. This link change removes the delays. */
const startupChange = 'startup'
const verifyTimeoutMs = 15_000
/** A server that is initializing may reject a correct password for a few seconds. */
const workloadErrorGraceMs = 15_000
const relayStartMs = 30_000
const pollIntervalMs = 1000

/** @throws EnvironmentError with the log of the container that prevented the start */
export async function startStack(
  context: StartContext<ComposeTopology>,
  definition: Definition,
  copies: readonly Copies[],
  { dockerAt, isHubRemote, isHubVirtual }: PrepareContext,
): Promise<void> {
  const { world, signal } = context
  const { primary, 'ready-within': withinMs } = definition.settings
  const sites = [...sitesOf(world.topology)]
  await world.wan.changeLinks([{ id: startupChange, from: sites, to: sites, set: { delayMs: 0 } }])
  for (const { host, mounts } of copies.filter((own) => own.mounts.length > 0)) {
    context.note(`copying mounted files${host === undefined ? '' : ` to ${host}`}`)
    const receiver = host === undefined ? wanTarget : uplinkOf(host)
    const { stdout: free } = await world.exec(receiver, ['df', '-B1', '--output=avail', copiesFolder])
    await copyMounts({
      docker: dockerAt(host),
      receiver: findContainer(await world.containers(), receiver)?.id ?? '',
      freeBytes: Number(lastLines(free, 1)),
      mounts,
      emptied: definition.mounts.emptied,
      topologyFile: world.topology.file,
      isRemote: isHubRemote || host !== undefined,
      isVirtualMachine: isHubVirtual,
      signal,
    })
    context.note('')
  }
  if (typeof primary === 'object' && 'exec' in primary)
    await world.writeFile(wanTarget, roleCommandFile, JSON.stringify(primary.exec))
  await context.up({
    services: composeServices(world.topology)
      .filter(({ kind, role }) => kind === 'pod' || role === 'relay')
      .map(composeKey),
  })
  for (const target of [...internetUsers(definition, 'startup'), ...internetUsers(definition, 'always')]) {
    if (target.site === null) await context.up({ services: [composeKey(target)], start: false })
    await world.setInternetAccess(target, true)
  }
  const timeout = AbortSignal.timeout(withinMs)
  try {
    // An app may exit if the relay refuses its first connection.
    for (const relay of relaysOf(world.topology).values()) {
      const socket = await retryUntilSuccess(() => world.gateway.connect(targetName(relay), relay.port!), relayStartMs)
      socket.destroy()
    }
    const { dormant = [], active = [] } = Object.groupBy(composeServices(world.topology), ({ isDormant }) =>
      isDormant ? 'dormant' : 'active',
    )
    await context.up({ services: active.map(composeKey), signal: AbortSignal.any([signal, timeout]) })
    if (dormant.length > 0) await context.up({ services: dormant.map(composeKey), start: false })
  } catch (error) {
    signal.throwIfAborted()
    await refuseExited(world, definition)
    const waiting = (await world.containers()).find(
      ({ health }) => health === 'unhealthy' || (timeout.aborted && health === 'starting'),
    )
    let message = timeout.aborted ? `the stack did not start within ${withinMs / 1000} s` : messageOf(error)
    if (waiting !== undefined) {
      const check = (await dockerAt(waiting.host).getContainer(waiting.id).inspect()).State.Health?.Log?.at(-1)
      const output = lastLines(world.redact(check?.Output ?? ''), 3)
      message = `${targetName(waiting)} has not passed its health check (${output === '' ? 'no output' : quoteOutput(output)})`
    }
    throw await explain(world, definition, { target: waiting, message })
  }
}

/** The containers that own the network namespaces with this access: pods, jobs and services outside the regions. */
function internetUsers({ topology, outline }: Definition, access: 'startup' | 'always'): readonly Target[] {
  return topology.instances
    .filter(({ source }) => internetAccessOf(topology.allow, source) === access)
    .filter(({ source }) => (outline.services.get(source)?.network_mode ?? 'bridge') === 'bridge')
    .map(({ site, service }) => ({ site, service: site === null ? service : podOf(service) }))
}

/** @param sockets the contents of /proc/net/tcp and tcp6. Loopback addresses, which Docker's resolver uses, do not count */
export function isListening(sockets: string): boolean {
  const addresses = sockets.match(/\w+(?=:\w+ 0+:0000 0A )/g) ?? []
  return addresses.some((address) => !/7F$|^0+1000000$/.test(address))
}

/** Finds the services that may still need the internet. Sends no request, which an app could forward to a real server. */
async function findStarting(world: ComposeWorld): Promise<readonly HealthProblem[]> {
  const problems = (await findHealthProblems(world)).filter(({ isOfContainer }) => isOfContainer)
  const containers = await world.containers()
  for (const target of world.topology.instances) {
    const { source, site, networkOwner, role } = target
    if (problems.length > 0) break
    if (role === 'job' || target.isDormant || internetAccessOf(world.topology.allow, source) !== 'startup') continue
    if (findContainer(containers, target)?.health !== undefined) continue
    const owner = site === null ? target : { site, service: podOf(networkOwner) }
    const sockets = await world.exec(owner, ['cat', '/proc/net/tcp', '/proc/net/tcp6']).catch(() => null)
    const message = `${source} is not listening on a port (if it never does, give it a health check, which shows when its internet access can end)`
    if (!isListening(sockets?.stdout ?? '')) problems.push({ target, message })
  }
  return problems
}

/** While this is true, services may have internet access, and only the startup may use the workload. */
export async function isStarting(world: ComposeWorld): Promise<boolean> {
  return (await world.wan.linkChanges()).some(({ id }) => id === startupChange)
}

/** Adds the place in the user's files, and the end of the container's log. */
async function explain(
  world: ComposeWorld,
  { file, outline, topology }: Definition,
  { target, message }: HealthProblem,
): Promise<EnvironmentError> {
  const source = topology.instances.find(({ service }) => service === target?.service)?.source
  const located =
    source === undefined
      ? file.describe({ path: [target === undefined ? 'compose' : 'workload'], message })
      : outline.describe(source, [], message)
  const tail =
    target === undefined || target.service === 'client' ? '' : lastLines(await world.logs(target).catch(() => ''), 15)
  if (target === undefined || tail === '') return new EnvironmentError(located)
  return new EnvironmentError(`${located}\nThe log of ${targetName(target)} ends with:\n${quoteOutput(tail)}`)
}

/** A container with a restart policy is `restarting` instead, and may still recover. */
async function refuseExited(world: ComposeWorld, definition: Definition): Promise<void> {
  const containers = await world.containers()
  for (const target of composeServices(world.topology)) {
    const { state, exitCode } = findContainer(containers, target) ?? {}
    if (state !== 'exited' || (target.kind === 'job' && exitCode === 0)) continue
    const hint = exitCode === 0 ? '. If it is meant to run once, list it under "jobs" in the topology.' : ''
    throw await explain(world, definition, {
      target,
      message: `${targetName(target)} exited with status ${exitCode}${hint}`,
    })
  }
}

const trialHint =
  '. To see each response, start the world with a "check" workload, restore this one, and run firedrill try-workload.'
const workloadHints = {
  credentials: 'the credentials were rejected',
  contract: 'the workload is faulty',
  unavailable: 'the workload does not work',
}

/** Makes every client write a key and read it back. @param keys receives each client's key */
export async function verifyWorkload(
  world: ComposeWorld,
  body: VerifyRequest,
  keys?: Map<Area, WrittenKey>,
): Promise<readonly (HealthProblem & { readonly isPermanent: boolean })[]> {
  const problems = areasOf(world.topology).map(async (site) => {
    const reply = await world.gateway
      .control(`client.${site}`, {
        method: 'POST',
        path: '/verify',
        body,
        reply: verifyReply,
        timeoutMs: verifyTimeoutMs,
      })
      .catch((error: unknown) => ({ problem: { cause: 'unavailable' as const, message: messageOf(error) } }))
    const { problem } = reply
    if ('written' in reply && reply.written) keys?.set(site, reply.written)
    if (problem === null) return []
    const target: Target = { site, service: world.topology.driver === 'command' ? 'driver' : 'client' }
    return [
      {
        target,
        message: `${workloadHints[problem.cause]} (client in ${site}): ${quoteOutput(problem.message)}`,
        isPermanent: problem.cause !== 'unavailable',
      },
    ]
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

/** @throws EnvironmentError if a container exits, or if a problem remains after `ready-within` */
async function waitUntilResolved(
  world: ComposeWorld,
  definition: Definition,
  { signal, note, isNew }: ReadyOptions,
  findProblems: (world: ComposeWorld) => Promise<readonly HealthProblem[]>,
): Promise<void> {
  const withinMs = definition.settings['ready-within']
  let problems: readonly HealthProblem[] = []
  const poll = async (): Promise<readonly string[]> => {
    await refuseExited(world, definition)
    problems = await findProblems(world)
    return problems.map(({ message }) => message)
  }
  const isHopeless = isNew ? undefined : watchRivalPrimaries(world)
  const unmet = await waitUntil(poll, withinMs, signal, note, pollIntervalMs, isHopeless)
  if (unmet.length === 0) return
  if (await isHopeless?.()) throw new EnvironmentError(`nothing demotes the second primary: ${unmet.join('; ')}`)
  const remedy = problems.find((problem) => problem.remedy)?.remedy ?? 'If it needs more time, raise "ready-within".'
  const message = `the stack is not ready after ${withinMs / 1000} s: ${unmet.join('; ')}. ${remedy}`
  throw await explain(world, definition, { target: problems[0]?.target, message })
}

/** Returns the key that each client wrote. */
async function waitUntilUsable(
  world: ComposeWorld,
  definition: Definition,
  options: ReadyOptions,
): Promise<ReadonlyMap<Area, WrittenKey>> {
  const keys = new Map<Area, WrittenKey>()
  const hint = world.topology.driver === 'http' ? trialHint : ''
  let failingSinceMs: number | null = null
  await waitUntilResolved(world, definition, options, async () => {
    const problems = await findHealthProblems(world)
    // Jobs and health checks may still be creating users and tables. A failed role probe may mean a wrong password.
    const workload = problems.every(({ isOfContainer }) => isOfContainer !== true)
      ? await verifyWorkload(world, { withSetup: true }, keys)
      : []
    const permanent = workload.find(({ isPermanent }) => isPermanent)
    failingSinceMs = permanent === undefined ? null : (failingSinceMs ?? performance.now())
    if (permanent !== undefined && performance.now() - (failingSinceMs ?? 0) > workloadErrorGraceMs)
      throw await explain(world, definition, { ...permanent, message: permanent.message + hint })
    return permanent === undefined ? [...problems, ...workload.slice(0, 1)] : [permanent]
  })
  return keys
}

/** @throws EnvironmentError if the stack or its workload does not work, or if traffic bypasses the WAN */
export async function waitUntilReady(
  world: ComposeWorld,
  definition: Definition,
  options: ReadyOptions,
): Promise<readonly Region[]> {
  const online = internetUsers({ ...definition, topology: world.topology }, 'startup')
  if (options.isNew && online.length > 0) await waitUntilResolved(world, definition, options, findStarting)
  // Also in an existing world, whose startup may have been interrupted.
  for (const target of online) {
    await world.setInternetAccess(target, false)
    if (target.site !== null) await world.exec(target, ['firedrill-pod', 'offline'])
  }
  if (options.isNew) await waitUntilUsable(world, definition, options)
  await world.wan.removeLinkChange(startupChange)
  await proveWanPath(world)
  const keys = await waitUntilUsable(world, definition, options)
  const lagMs = definition.settings['ready-within'] / 3
  const [unshared] = await waitUntil(() => findUnsharedKeys(world, keys), lagMs, options.signal, options.note)
  if (unshared !== undefined) {
    const message = `the driver was refused: after ${Math.round(lagMs / 1000)} s, ${unshared}. A read must find any client's key in the store, without state in the driver's memory. If replication takes longer, raise "ready-within".`
    throw new EnvironmentError(definition.file.describe({ path: ['workload'], message }))
  }
  return servingRegions(world.topology)
}
