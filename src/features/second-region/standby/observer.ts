// Observes region b while it is the standby: its start, its memory, and the hosts outside the regions that it calls.
import { keepStopped, readFenced } from '#world/fence.ts'
import type { Observation, ObserverScope } from '#extensions/observer.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import type { Evidence } from '#schema/record/evidence.ts'
import { regionB } from '../topology.ts'
import { includesTarget, type Target, targetName } from '#schema/topology/service.ts'
import { waitUntil } from '#util/wait.ts'
import { type ComposeWorld, findExitedStandbyApps } from '#compose/health.ts'
import { listStandbyCallers } from './idle.ts'
import { readStandbyState, writeStandbyState } from '../operator/state.ts'
import type { RegionEvidence, StandbyFailure, StandbyLookup } from '../evidence.ts'

/** Long enough for a startup, and then one run of a job that runs each minute, which is cron's shortest interval. */
const idleWatchMs = 70_000
const pollMs = 1000
/** Enough lines of a log to have an error above its stack trace. */
const logLines = 100

export async function readStandbyFailure(world: ComposeWorld, app: Target, problem: string): Promise<StandbyFailure> {
  return { problem, log: (await world.logs(app, logLines)).split('\n').filter(Boolean) }
}

/**
 * Finds an app that exited after it had started, and keeps it stopped like one that never did, so that the drill does
 * not wait for its recovery. Call it before any fault or command, which may stop apps too.
 */
async function findLateExit(world: ComposeWorld): Promise<StandbyFailure | undefined> {
  const exited = findExitedStandbyApps(world.topology, await world.containers())
  const fenced = exited.length === 0 ? [] : await readFenced(world)
  const app = exited.find((candidate) => !fenced.includes(targetName(candidate)))
  if (app === undefined) return undefined
  const standbyFailure = await readStandbyFailure(world, app, `${targetName(app)} exited`)
  await keepStopped(world, [app])
  await writeStandbyState(world, { hasStandby: true, standbyFailure })
  return standbyFailure
}

/** The memory affects no verdict, so the report omits it after an error, such as the exit of a container. */
async function measureMemory(world: ComposeWorld): Promise<RegionEvidence['standby']> {
  const own = world.topology.instances.filter(({ site }) => site === regionB)
  try {
    const containers = await world.containers()
    const running = containers.filter((facts) => facts.state === 'running' && includesTarget(own, facts))
    const measuring = running.map(async (container) => ({
      service: container.service,
      memoryBytes: (await world.statistics(container)).memoryBytes,
    }))
    return await Promise.all(measuring)
  } catch {
    return undefined
  }
}

/** A service outside the regions has no pod, so the traffic to it is recorded under its addresses. */
async function readOutsideServices(world: ComposeWorld): Promise<Record<string, string>> {
  const names: Record<string, string> = {}
  for (const instance of world.topology.instances.filter(({ site, role }) => site === null && role !== 'job'))
    for (const address of await world.addressesOf(instance)) names[address] = instance.service
  return names
}

export async function observeStandby(scope: ObserverScope): Promise<Observation | undefined> {
  const world = scope.world as ComposeWorld
  const { secondRegion } = world.topology
  if (secondRegion === undefined) return undefined
  // Docker takes a second for this, so it is awaited only with the first reading of the drill.
  const standby = measureMemory(world)
  let { standbyFailure } = await readStandbyState(world)
  let isUndisturbed = true
  const outsideServices = await readOutsideServices(world)
  const callers = new Map<string, string>()
  for (const app of listStandbyCallers(world.topology))
    for (const address of await world.wan.readAddresses([app])) callers.set(address, app.service)

  const lookups: StandbyLookup[] = []
  const counts = new Map<string, number>()
  // The first reading has every lookup since the world started, so its period must begin before the drill.
  let readMs = -1
  const nowMs = async (): Promise<number> => Math.round(sinceMs(scope.originNs, await world.wan.clockNs()))
  async function readLookups(): Promise<void> {
    const [fromMs, beganMs] = [readMs, await nowMs()]
    const totals = await world.wan.readThirdPartyLookups()
    const toMs = await nowMs()
    for (const { address, host, count } of totals) {
      const key = `${address} ${host}`
      const caller = callers.get(address)
      if (caller !== undefined && count > (counts.get(key) ?? 0))
        lookups.push({ caller, host: scope.redact(host), fromMs, toMs })
      counts.set(key, count)
    }
    readMs = beganMs
  }

  async function read(): Promise<Evidence> {
    await readLookups()
    if (isUndisturbed) standbyFailure ??= await findLateExit(world)
    const standbyCalls = { outsideServices, lookups: [...lookups] }
    return { custom: { standby: await standby, standbyFailure, standbyCalls } satisfies RegionEvidence }
  }

  async function watchIdleStandby(): Promise<readonly string[]> {
    await read()
    const isOver = readMs >= idleWatchMs || standbyFailure !== undefined
    return isOver ? [] : [`${Math.ceil((idleWatchMs - readMs) / 1000)} s left`]
  }
  await readLookups()
  return {
    read,
    readBeforeStep: () => read().finally(() => (isUndisturbed = false)),
    async readBeforeMethod() {
      if (secondRegion.pattern === 'active-passive' && !scope.runbook.case?.isAtRest)
        await scope.progress.step(`Watch region ${regionB} for background work`, (note) =>
          waitUntil(watchIdleStandby, idleWatchMs, scope.signal, note, pollMs),
        )
      return {}
    },
  }
}
