// The `restart-caller` option of `connection-refused`: the caller starts while its dependency is down.
import { z } from 'zod'
import { noClaims, unclaimedTargets } from '#schema/faults/claims.ts'
import type { StartupOutcome } from '#schema/faults/restart.ts'
import { includesTarget, type Service } from '#schema/topology/service.ts'
import type { Topology } from '#schema/topology/topology.ts'
import type { LedgerEntry } from '#schema/world/wan.ts'
import { pollFor } from '#util/wait.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import type { Fault, FaultStep } from '../fault.ts'
import { checkContainersRunning } from '../proof/containers.ts'
import { podsOf, removeTable } from '../proof/pod-rules.ts'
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
import { namespaceOwner, targetableServices } from '../proof/targets.ts'
import { countRejected, endsOf } from './connection-refused.ts'

const key = 'restart-caller'
const description = 'Stop the caller gracefully, and start it during the fault. If it exits, the heal starts it again.'

const settledWithinMs = 90_000
/** A loop that starts a program for each attempt never looks idle. */
const retriesForMs = 30_000
/** Within the minute that a heal may take. */
const listensWithinMs = 45_000
/** The caller may exit just after the heal, because of a refusal just before it. */
const maxStarts = 3
const idle = { forMs: 2000, maxCpuMs: 60 }

interface Start {
  readonly isServer: boolean
  /** Changes if a restart policy hides an exit. */
  readonly sinceMs: readonly (number | null)[]
}
const starts = new WeakMap<LedgerEntry, Start>()

/** Any container in the caller's network namespace may be the one that connects, so all of them restart. */
function restartedBy(topology: Topology, target: string): readonly Service[] {
  const pods = podsOf(endsOf(topology, target).callers)
  return targetableServices(topology).filter(
    (service) => service.isWatched && !service.isDormant && includesTarget(pods, namespaceOwner(service)),
  )
}

const hasRestart = ({ detail }: LedgerEntry): boolean => detail[key] === true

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
    const cpuMs = statistics.reduce((total, own) => total + (own?.cpuMs ?? 0), 0) / callers.length
    if (cpuMs - busy.cpuMs > idle.maxCpuMs) busy = { atMs: performance.now(), cpuMs }
    return performance.now() - busy.atMs >= idle.forMs
  }
}

async function waitUntilSettled(world: ContainerWorld, entry: LedgerEntry, start: Start, step?: FaultStep) {
  const isIdle = watchIdleness(world, restartedBy(world.topology, entry.target))
  let listeningMs: number | undefined
  let refusedMs: number | undefined
  const isSettled = async (): Promise<boolean> => {
    if (await isCancelled(world, entry, step)) return true
    const { hasExited, isListening, replies } = await readProgress(world, entry, start)
    if (hasExited) return true
    const nowMs = performance.now()
    if (isListening) {
      listeningMs ??= nowMs
      if (nowMs - listeningMs > retriesForMs) return true
      if (start.isServer) return replies >= minMessages || nowMs - listeningMs > routedWithinMs
    }
    if (refusedMs === undefined && (await countRejected(world, entry, 'refused')) > 0) refusedMs = nowMs
    // A worker shows only by a refusal, or by resting, that it has started.
    if (isListening) return refusedMs !== undefined || isIdle()
    return refusedMs !== undefined && (nowMs - refusedMs > retriesForMs || isIdle())
  }
  await pollFor(isSettled, settledWithinMs, pollIntervalMs)
}

/** A caller that does not return is a result of the drill, so the heal succeeds regardless. */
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

export function withCallerRestart(fault: Fault): Fault {
  return {
    ...fault,
    options: { [key]: z.boolean().optional().meta({ description }) },
    describe: (_, spec) => `connections are refused and reset${spec[key] === true ? ' while the caller starts' : ''}`,
    restarts: (topology, entry) => (hasRestart(entry) ? restartedBy(topology, entry.target) : []),
    survey: async (world, spec) =>
      spec[key] === true ? surveyRestart(world, restartedBy(world.topology, spec.target)) : {},

    async inject(world, entry, step) {
      if (!hasRestart(entry)) return fault.inject(world, entry)
      const callers = restartedBy(world.topology, entry.target)
      const isServer = await detectServer(world, entry, callers)
      return world.wan.time(async () => {
        // The dependency is still up, so that the caller can finish its work.
        await world.stop(callers)
        if (await isCancelled(world, entry)) return
        await Promise.all([fault.inject(world, entry), countMessages(world, entry, callers)])
        for (const caller of callers) await world.launch(caller)
        const start = { isServer, sinceMs: await readStartTimes(world, callers) }
        starts.set(entry, start)
        await waitUntilSettled(world, entry, start, step)
      })
    },

    async observe(world, entry, stage) {
      const evidence = await fault.observe!(world, entry, stage)
      const start = starts.get(entry)
      if (start === undefined || stage === 'ended') return evidence
      return { ...evidence, startup: await readOutcome(world, entry, start) }
    },

    async heal(world, entry, claimOwners = noClaims) {
      if (!hasRestart(entry)) return fault.heal(world, entry)
      const callers = restartedBy(world.topology, entry.target)
      await Promise.all([fault.heal(world, entry), removeTable(world, entry, podsOf(callers))])
      const free = unclaimedTargets(unclaimedTargets(callers, 'dead', claimOwners), 'paused', claimOwners)
      await world.stop(await findNotYetStopped(world, entry, free))
      await startAgain(world, entry, free)
      return world.wan.clockNs()
    },
  }
}
