// Restarts a caller while its dependency refuses its connections.
import { noClaims, unclaimedTargets } from '#schema/faults/claims.ts'
import type { StartupOutcome } from '#schema/faults/restart.ts'
import { includesTarget, type Service } from '#schema/topology/service.ts'
import type { Topology } from '#schema/topology/topology.ts'
import type { LedgerEntry } from '#schema/world/wan.ts'
import { pollFor } from '#util/wait.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { type Fault, type FaultStep, FaultUnproven } from '../fault.ts'
import { checkContainersRunning, isInForce } from '../proof/containers.ts'
import { findPodRestart, podsOf, removeTable } from '../proof/pod-rules.ts'
import {
  countMessages,
  detectServer,
  findNotYetStopped,
  isCancelled,
  minMessages,
  pollIntervalMs,
  readActivities,
  routedWithinMs,
  surveyRestart,
} from '../proof/restarts.ts'
import {
  endsOf,
  linkSurvey,
  linkTarget,
  regionsOfLink,
  ServiceLink,
  surveyLink,
  validateLink,
} from '../proof/service-link.ts'
import { namespaceOwner, targetableServices } from '../proof/targets.ts'

const settledWithinMs = 90_000
/** The wait for a caller that keeps retrying. A loop that starts a program for each attempt never looks idle. */
const retriesForMs = 30_000
/** Many clients try to connect for 30 s, and then exit or give up for good: those of MongoDB and HikariCP, for example. */
const outlastsTimeoutsMs = 35_000
const timeoutPollMs = 500
/** The wait for the caller to listen. It fits within the minute that a heal may take. */
const listensWithinMs = 45_000
/** How often the caller is started. It may exit just after the heal, because of a refusal just before it. */
const maxStarts = 3
/** The mark of the connections that the rules admit. No connection gets it, because the heal removes the rules. */
const admitsNone = '1'
const idle = { forMs: 2000, maxCpuMs: 60 }

interface Start {
  readonly isServer: boolean
  /** The start time of each caller, which changes if a restart policy hides an exit. */
  readonly sinceMs: readonly (number | null)[]
  readonly step: FaultStep | undefined
  /** When the caller's first attempt to connect was observed. */
  refusedMs?: number
}
const starts = new WeakMap<LedgerEntry, Start>()

/**
 * The containers to restart: all in the caller's network namespace, because any of them may be the one that connects.
 */
function restartedBy(topology: Topology, target: string): readonly Service[] {
  const pods = podsOf(endsOf(topology, target).callers)
  return targetableServices(topology).filter(
    (service) => service.isWatched && !service.isDormant && includesTarget(pods, namespaceOwner(service)),
  )
}

const linkOf = (world: ContainerWorld, { target }: LedgerEntry) => new ServiceLink(world, target)

function readStartTimes(world: ContainerWorld, callers: readonly Service[]) {
  return Promise.all(callers.map((caller) => world.runningSinceMs(caller)))
}

async function readProgress(world: ContainerWorld, entry: LedgerEntry, start: Start) {
  const callers = restartedBy(world.topology, entry.target)
  const [sinceMs, activities] = await Promise.all([
    readStartTimes(world, callers),
    readActivities(world, entry, callers),
  ])
  return {
    hasExited: sinceMs.some((ms, index) => ms === null || ms !== start.sinceMs[index]),
    isListening: activities.every(({ isListening }) => isListening),
    replies: activities.reduce((total, { replies }) => total + replies, 0),
  }
}

async function readOutcome(world: ContainerWorld, entry: LedgerEntry, start: Start): Promise<StartupOutcome> {
  const { hasExited, isListening, replies } = await readProgress(world, entry, start)
  if (hasExited) return 'exited'
  if (!isListening) return 'waited'
  if (!start.isServer) return 'ran'
  return replies > 0 ? 'served' : 'waited'
}

/** Returns a check of whether the callers have stopped using the CPU, which distinguishes waiting from a slow start. */
function watchIdleness(world: ContainerWorld, callers: readonly Service[]): () => Promise<boolean> {
  let busy = { atMs: performance.now(), cpuMs: 0 }
  return async () => {
    const statistics = await Promise.all(callers.map((caller) => world.statistics(caller).catch(() => null)))
    const cpuMs = statistics.reduce((total, usage) => total + (usage?.cpuMs ?? 0), 0) / callers.length
    if (cpuMs - busy.cpuMs > idle.maxCpuMs) busy = { atMs: performance.now(), cpuMs }
    return performance.now() - busy.atMs >= idle.forMs
  }
}

async function noteRefusal(world: ContainerWorld, entry: LedgerEntry, start: Start): Promise<void> {
  if (start.refusedMs === undefined && (await linkOf(world, entry).countPackets()).traffic > 0)
    start.refusedMs = performance.now()
}

async function waitUntilSettled(world: ContainerWorld, entry: LedgerEntry, start: Start) {
  const isIdle = watchIdleness(world, restartedBy(world.topology, entry.target))
  let listeningMs: number | undefined
  const isSettled = async (): Promise<boolean> => {
    if (await isCancelled(world, entry, start.step)) return true
    const { hasExited, isListening, replies } = await readProgress(world, entry, start)
    if (hasExited) return true
    await noteRefusal(world, entry, start)
    const { refusedMs } = start
    const nowMs = performance.now()
    if (isListening) {
      listeningMs ??= nowMs
      if (nowMs - listeningMs > retriesForMs) return true
      if (start.isServer) return replies >= minMessages || nowMs - listeningMs > routedWithinMs
    }
    // A worker shows that it has started only by a refused connection, or by becoming idle.
    if (isListening) return refusedMs !== undefined || isIdle()
    return refusedMs !== undefined && (nowMs - refusedMs > retriesForMs || isIdle())
  }
  await pollFor(isSettled, settledWithinMs, pollIntervalMs)
}

/**
 * Keeps the dependency down beyond the callers' timeouts. Only the load shows that a caller serves properly, so a fault
 * outside a drill does not wait.
 */
async function outlastTimeouts(world: ContainerWorld, entry: LedgerEntry, start: Start): Promise<void> {
  const { step, isServer } = start
  if (step?.isServing === undefined) return
  const isOver = async (): Promise<boolean> => {
    if (await isCancelled(world, entry, step)) return true
    await noteRefusal(world, entry, start)
    // A caller that has not tried to connect has no timeout running.
    if (start.refusedMs === undefined || performance.now() - start.refusedMs > outlastsTimeoutsMs) return true
    const { hasExited, isListening } = await readProgress(world, entry, start)
    return hasExited || (isServer && isListening && step.isServing!())
  }
  await pollFor(isOver, settledWithinMs, timeoutPollMs)
}

/** Starts the callers again. One that does not return is a result of the drill, so the heal succeeds regardless. */
async function startAgain(world: ContainerWorld, entry: LedgerEntry, callers: readonly Service[]): Promise<void> {
  let attempts = 0
  const isDone = async (): Promise<boolean> => {
    if ((await checkContainersRunning(world, callers)) === null)
      return (await readActivities(world, entry, callers)).every(({ isListening }) => isListening)
    await world.start(callers, 'normal')
    attempts += 1
    return attempts === maxStarts
  }
  await pollFor(isDone, listensWithinMs, pollIntervalMs)
}

export const lateDependency: Fault = {
  kind: 'late-dependency',
  summary: 'restart a service while a dependency refuses its connections; if it exits, healing starts it again',
  target: linkTarget.describe('The caller and its dependency, such as `app -> cache` or `app-1,app-2 -> db`.'),
  offers: () => ({}),
  examples: [{ target: 'app -> cache' }],
  describe: () =>
    `the caller is refused while it starts, until it exits, serves properly or has tried for ${outlastsTimeoutsMs / 1000} s`,
  sparesProcesses: true,
  // This fault shares the firewall rules of an emulated failover.
  claims: () => ['broken:database'],
  affectedRegions: regionsOfLink,
  validate: validateLink,
  restarts: (topology, { target }) => restartedBy(topology, target),
  survey: async (world, { target }) => ({
    ...(await surveyRestart(world, restartedBy(world.topology, target))),
    link: await surveyLink(world, target),
  }),

  async inject(world, entry, step) {
    const callers = restartedBy(world.topology, entry.target)
    const link = linkOf(world, entry)
    const isServer = await detectServer(world, entry, callers)
    return world.wan.time(async () => {
      // The dependency is still up, so that the caller can finish its work.
      await world.stop(callers, undefined, 'firedrill')
      if (await isCancelled(world, entry)) return
      await Promise.all([
        link.fail('reset', admitsNone, linkSurvey.parse(entry.detail['link'])),
        countMessages(world, entry, callers),
      ])
      if (!(await isInForce(world, entry))) await link.heal()
      for (const caller of callers) await world.launch(caller)
      const start = { isServer, step, sinceMs: await readStartTimes(world, callers) }
      starts.set(entry, start)
      await waitUntilSettled(world, entry, start)
    })
  },

  async prove(world, entry) {
    if (!(await isInForce(world, entry)))
      throw new FaultUnproven(`the refusal of ${entry.target} ended before it was verified. Give it a longer duration`)
    const proof = await linkOf(world, entry).proveDown('reset')
    await outlastTimeouts(world, entry, starts.get(entry)!)
    return proof
  },

  async observe(world, entry, stage) {
    const start = starts.get(entry)
    // Another process may have removed the counters.
    if (start === undefined || stage === 'ended') return {}
    const { traffic } = await linkOf(world, entry).countPackets()
    return { matchedPackets: traffic, startup: await readOutcome(world, entry, start) }
  },

  endedIn: (topology, { target }, snapshot) =>
    findPodRestart(podsOf(endsOf(topology, target).callees), snapshot) ??
    (snapshot.containers === null ? 'unseen' : 'in-force'),

  async heal(world, entry, claimOwners = noClaims) {
    const callers = restartedBy(world.topology, entry.target)
    await Promise.all([linkOf(world, entry).heal(), removeTable(world, entry, podsOf(callers))])
    const free = unclaimedTargets(unclaimedTargets(callers, 'dead', claimOwners), 'paused', claimOwners)
    await world.stop(await findNotYetStopped(world, entry, free), undefined, 'firedrill')
    await startAgain(world, entry, free)
    return world.wan.clockNs()
  },

  isHealed: (world, entry) => linkOf(world, entry).proveHealed(),
}
