// Restarts replicas one at a time, as a deployment does. It tests their shutdown and the proxy in front of them.
import { noClaims } from '#schema/faults/claims.ts'
import type { ReplicaRestart } from '#schema/faults/restart.ts'
import type { Service } from '#schema/topology/service.ts'
import { formatMs } from '#schema/values.ts'
import type { LedgerEntry } from '#schema/world/wan.ts'
import { pollFor } from '#util/wait.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { type Fault, type FaultStep, FaultUnproven } from '../fault.ts'
import { inspectContainers, requireReplaceable, startStoppedContainers } from '../proof/containers.ts'
import { podsOf, removeTable } from '../proof/pod-rules.ts'
import {
  countMessages,
  detectServer,
  findNotYetStopped,
  isCancelled,
  minMessages,
  pollIntervalMs,
  readActivities,
  readActivity,
  routedWithinMs,
  surveyRestart,
} from '../proof/restarts.ts'
import { regionsOfServices, servicesOf } from '../proof/targets.ts'

const readyWithinMs = 120_000
/** 128 + SIGKILL. */
const killedExitCode = 137

/** The evidence of each rolling restart. Only the process that injects the fault has it. */
const rollouts = new WeakMap<LedgerEntry, { restarts: ReplicaRestart[]; matchedPackets: number }>()

/**
 * Waits until the replicas get traffic again. A proxy avoids a replica for a while after it was down, and stopping the
 * next one meanwhile would cause an outage that no shutdown handler can prevent.
 * @returns the number of messages of each replica
 */
async function waitForTraffic(
  world: ContainerWorld,
  entry: LedgerEntry,
  replicas: readonly Service[],
  counter: 'replies' | 'requests',
  step?: FaultStep,
): Promise<readonly number[]> {
  let counts: readonly number[] = []
  const isDone = async (): Promise<boolean> => {
    counts = (await readActivities(world, entry, replicas)).map((activity) => activity[counter])
    return Math.min(...counts) >= minMessages || isCancelled(world, entry, step)
  }
  await pollFor(isDone, routedWithinMs, pollIntervalMs)
  return counts
}

async function waitUntilReady(world: ContainerWorld, entry: LedgerEntry, replica: Service, step?: FaultStep) {
  let isReady = false
  const isDecided = async (): Promise<boolean> => {
    const [facts] = await inspectContainers(world, [replica])
    const isHealthy = facts?.state === 'running' && (facts.health ?? 'healthy') === 'healthy'
    isReady = isHealthy && (await readActivity(world, entry, replica)).isListening
    return isReady || facts?.state === 'exited' || isCancelled(world, entry, step)
  }
  await pollFor(isDecided, readyWithinMs, pollIntervalMs)
  return isReady
}

async function restart(world: ContainerWorld, entry: LedgerEntry, replica: Service, step?: FaultStep) {
  const beganMs = performance.now()
  await world.stop([replica])
  const stopMs = Math.round(performance.now() - beganMs)
  const exitCode = (await inspectContainers(world, [replica]))[0]?.exitCode ?? null
  // The hook may leave a file that marks the replica as draining, which a deployment would discard.
  if ((await world.hasPreStopHook(replica)) && !(await isCancelled(world, entry, step))) await world.replace(replica)
  await world.launch(replica)
  const isReady = await waitUntilReady(world, entry, replica, step)
  return { service: replica.service, stopMs, exitCode, wasKilled: exitCode === killedExitCode, isReady }
}

function describeRestart({ service, stopMs, wasKilled, isReady }: ReplicaRestart): string {
  const stop = `${service} ${wasKilled ? 'was killed after' : 'stopped in'} ${formatMs(stopMs)}`
  return isReady ? stop : `${stop} and did not become ready`
}

export const rollingRestart: Fault = {
  kind: 'rolling-restart',
  summary: 'restart services one at a time, with their stop signal and grace period, and wait until each is ready',
  offers: () => ({ Restart: {} }),
  examples: [{ target: 'app-1, app-2' }],
  affectedRegions: regionsOfServices,
  restarts: (topology, { target }) => servicesOf(topology, target),

  async survey(world, { target }) {
    const replicas = servicesOf(world.topology, target)
    for (const replica of replicas) if (await world.hasPreStopHook(replica)) await requireReplaceable(world, [replica])
    return surveyRestart(world, replicas)
  },

  async inject(world, entry, step) {
    const replicas = servicesOf(world.topology, entry.target)
    const counter = (await detectServer(world, entry, replicas)) ? 'replies' : 'requests'
    const counts = await waitForTraffic(world, entry, replicas, counter, step)
    const matchedPackets = counts.reduce((total, count) => total + count)
    const restarts: ReplicaRestart[] = []
    const onset = await world.wan.time(async () => {
      for (const [index, replica] of replicas.entries()) {
        if (await isCancelled(world, entry, step)) return
        const result = await restart(world, entry, replica, step)
        if (await isCancelled(world, entry, step)) return
        restarts.push(result)
        if (!result.isReady) return
        if (counts[index] === 0) continue
        await countMessages(world, entry, [replica])
        await waitForTraffic(world, entry, [replica], counter, step)
      }
    })
    rollouts.set(entry, { restarts, matchedPackets })
    return onset
  },

  async prove(world, entry) {
    const { restarts = [] } = rollouts.get(entry) ?? {}
    const isComplete = restarts.length === servicesOf(world.topology, entry.target).length
    if (isComplete || restarts.some(({ isReady }) => !isReady)) return restarts.map(describeRestart).join('; ')
    throw new FaultUnproven(`the restart of ${entry.target} was interrupted, or took longer than its "for"`)
  },

  observe: async (_, entry) => rollouts.get(entry) ?? {},

  async heal(world, entry, claimOwners = noClaims) {
    const replicas = servicesOf(world.topology, entry.target)
    if (!rollouts.has(entry))
      await world.stop((await findNotYetStopped(world, entry, replicas)).slice(0, 1), undefined, 'firedrill')
    await Promise.all([
      removeTable(world, entry, podsOf(replicas)),
      startStoppedContainers(world, replicas, claimOwners),
    ])
    return world.wan.clockNs()
  },

  // A replica that cannot start is a result of the drill, and no failure of the heal.
  isHealed: async (_, { target }) => `${target}: every container was started`,
}
