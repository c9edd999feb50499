// Starts a compose stack and waits until it is healthy and its workload works from every client.
import {
  type DockerAt,
  proveWanPath,
  type ReadyOptions,
  type StartContext,
  watchRivalPrimaries,
} from '#harness/plugin.ts'
import { finalReadReply, verifyReply, type VerifyRequest, type WrittenKey } from '#protocol/driver.ts'
import { areasOf, sitesOf } from '#protocol/layout.ts'
import type { Area, Region } from '#protocol/sites.ts'
import { EnvironmentError, messageOf } from '#runtime/errors.ts'
import { waitUntil } from '#runtime/wait.ts'
import { type Target, targetName, uplinkOf, wanTarget } from '#protocol/service.ts'
import { composeKey } from '#protocol/compose-file.ts'
import { lastLines } from '#runtime/child-process.ts'
import { type Copies, copyBindSources } from './bind-mounts.ts'
import type { Definition } from './definition.ts'
import { type ComposeWorld, findContainer, findHealthProblems, type HealthProblem, roleCommandFile } from './health.ts'
import { servingRegions } from './steering.ts'
import { composeServices, type ComposeTopology } from './topology.ts'

/** Compose files are tested without latency, and some fail to start with it. This link change removes the delays. */
const startupChange = 'startup'
const verifyTimeoutMs = 15_000
/** A server that is initializing may reject a correct password for a few seconds. */
const workloadErrorGraceMs = 15_000
const pollIntervalMs = 1000

/** @throws EnvironmentError with the log of the container that prevented the start */
export async function startStack(
  context: StartContext<ComposeTopology>,
  definition: Definition,
  copies: readonly Copies[],
  dockerAt: DockerAt,
): Promise<void> {
  const { world, signal } = context
  const { primary, 'ready-within': withinMs } = definition.settings
  const sites = [...sitesOf(world.topology)]
  await world.wan.changeLinks([{ id: startupChange, from: sites, to: sites, set: { delayMs: 0 } }])
  for (const { host, paths } of copies.filter((each) => each.paths.size > 0)) {
    context.note(`copying mounted files${host === undefined ? '' : ` to ${host}`}`)
    const receiver = findContainer(await world.containers(), host === undefined ? wanTarget : uplinkOf(host))
    await copyBindSources(dockerAt(host).getContainer(receiver?.id ?? ''), paths)
    context.note('')
  }
  if (typeof primary === 'object' && 'exec' in primary)
    await world.writeFile(wanTarget, roleCommandFile, JSON.stringify(primary.exec))
  await context.up({
    services: composeServices(world.topology)
      .filter(({ kind }) => kind === 'pod')
      .map(composeKey),
  })
  const timeout = AbortSignal.timeout(withinMs)
  try {
    await context.up({ signal: AbortSignal.any([signal, timeout]) })
  } catch (error) {
    signal.throwIfAborted()
    await refuseExited(world, definition)
    const waiting = (await world.containers()).find(
      ({ health }) => health === 'unhealthy' || (timeout.aborted && health === 'starting'),
    )
    let message = timeout.aborted ? `the stack did not start within ${withinMs / 1000} s` : messageOf(error)
    if (waiting !== undefined) {
      const check = (await dockerAt(waiting.host).getContainer(waiting.id).inspect()).State.Health?.Log?.at(-1)
      message = `${targetName(waiting)} has not passed its health check (${world.redact(lastLines(check?.Output ?? '', 3)) || 'no output'})`
    }
    throw await explain(world, definition, { target: waiting, message })
  }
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
  return new EnvironmentError(`${located}\nThe log of ${targetName(target)} ends with:\n${tail}`)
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

const workloadHints = {
  credentials: 'the credentials were rejected',
  contract: 'the workload is faulty',
  unavailable: 'a test write failed',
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
        message: `${workloadHints[problem.cause]} (client in ${site}): ${problem.message}`,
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

/** Returns the key that each client wrote. */
async function waitUntilUsable(
  world: ComposeWorld,
  definition: Definition,
  { signal, note, isNew }: ReadyOptions,
): Promise<ReadonlyMap<Area, WrittenKey>> {
  const keys = new Map<Area, WrittenKey>()
  const withinMs = definition.settings['ready-within']
  let problems: readonly HealthProblem[] = []
  let failingSinceMs: number | null = null
  const poll = async (): Promise<readonly string[]> => {
    await refuseExited(world, definition)
    problems = await findHealthProblems(world)
    // Jobs and health checks may still be creating users and tables. A failed role probe may mean a wrong password.
    const workload = problems.every(({ isOfContainer }) => isOfContainer !== true)
      ? await verifyWorkload(world, { withSetup: true }, keys)
      : []
    const permanent = workload.find(({ isPermanent }) => isPermanent)
    failingSinceMs = permanent === undefined ? null : (failingSinceMs ?? performance.now())
    if (permanent !== undefined && performance.now() - (failingSinceMs ?? 0) > workloadErrorGraceMs)
      throw await explain(world, definition, permanent)
    problems = permanent === undefined ? [...problems, ...workload.slice(0, 1)] : [permanent]
    return problems.map(({ message }) => message)
  }
  const isHopeless = isNew ? undefined : watchRivalPrimaries(world)
  const unmet = await waitUntil(poll, withinMs, signal, note, pollIntervalMs, isHopeless)
  if (unmet.length === 0) return keys
  if (await isHopeless?.()) throw new EnvironmentError(`nothing demotes the second primary: ${unmet.join('; ')}`)
  const message = `the stack is not ready after ${withinMs / 1000} s: ${unmet.join('; ')}. If it needs more time, raise "ready-within".`
  throw await explain(world, definition, { target: problems[0]?.target, message })
}

/** @throws EnvironmentError if the stack or its workload does not work, or if traffic bypasses the WAN */
export async function waitUntilReady(
  world: ComposeWorld,
  definition: Definition,
  options: ReadyOptions,
): Promise<readonly Region[]> {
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
