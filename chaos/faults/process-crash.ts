// Sends SIGKILL to one process inside a container.
import { setTimeout as sleep } from 'node:timers/promises'
import { z } from 'zod'
import type { RunningWorld, Target } from '#world/running-world.ts'
import {
  inspectContainers,
  checkContainersRunning,
  checkPostgresRecovered,
  startStoppedContainers,
} from '../proof/containers.ts'
import { FaultUnproven, type FaultHandler } from '../fault.ts'
import { describeClaims, noClaims, unclaimedTargets } from '../claims.ts'
import {
  findProcess,
  processesOf,
  processIdentity,
  signalProcess,
  findTargetProcess,
  type ProcessIdentity,
} from '../proof/processes.ts'
import { formatTargetName, regionOf, regionsOfServices, servicesOf } from '../proof/targets.ts'
import { timeOnWanClock } from '#world/view/wan-calls.ts'

const diesWithinMs = 3000

const crashDetail = z.object({
  target: z.string(),
  process: z.string(),
  /** The process to kill, by container name. */
  victims: z.record(z.string(), processIdentity),
})

/** Whether this exact process is still running. Tolerates the container exiting during the check. */
async function isAlive(world: RunningWorld, target: Target, victim: ProcessIdentity): Promise<boolean> {
  if ((await checkContainersRunning(world, [target])) !== null) return false
  const processes = await processesOf(world, target).catch(async (error: unknown) => {
    if ((await checkContainersRunning(world, [target])) !== null) return []
    throw error
  })
  return processes.some((each) => each.pid === victim.pid && each.startedTicks === victim.startedTicks)
}

/** For Postgres, which restarts its own children, queries the agent. For other services, searches for the process. */
async function isBack(world: RunningWorld, target: Target, wanted: string): Promise<boolean> {
  if (target.service === 'postgres')
    return (await checkPostgresRecovered(world, regionOf(world.topology, target.site ?? ''))) !== null
  return findProcess(await processesOf(world, target), wanted) !== null
}

export const processCrash: FaultHandler<'process-crash'> = {
  summary: 'kill one process in a container, selected by name or command-line prefix (the oldest, if several match)',
  expected: (_, spec) =>
    `${spec.process} in ${spec.target} is killed immediately; the container exits if that was its main process`,
  touches: (layout, spec) => servicesOf(layout, spec.target).map(formatTargetName),
  affectedRegions: regionsOfServices,
  requiredContainers: (layout, spec) => servicesOf(layout, spec.target).map(formatTargetName),
  claims: () => [],

  detail: (_, spec) => ({ target: spec.target, process: spec.process }),

  async survey(world, spec) {
    const found = servicesOf(world.topology, spec.target).map(
      async (target) => [formatTargetName(target), await findTargetProcess(world, target, spec.process)] as const,
    )
    return { victims: Object.fromEntries(await Promise.all(found)) }
  },

  inject(world, entry) {
    const { target, victims } = crashDetail.parse(entry.detail)
    return timeOnWanClock(world, () =>
      Promise.all(
        servicesOf(world.topology, target).map(async (each) => {
          const victim = victims[formatTargetName(each)]
          if (victim !== undefined) await signalProcess(world, each, victim, 'KILL')
        }),
      ),
    )
  },

  async prove(world, entry) {
    const { target, victims } = crashDetail.parse(entry.detail)
    const gone: string[] = []
    for (const each of servicesOf(world.topology, target)) {
      const victim = victims[formatTargetName(each)]
      if (victim === undefined) continue
      const description = `process ${victim.pid} of ${formatTargetName(each)} (${victim.title.slice(0, 60)})`
      // The kernel frees the process's memory first, which takes a moment on a busy machine.
      const deadline = performance.now() + diesWithinMs
      while (await isAlive(world, each, victim)) {
        if (performance.now() > deadline) throw new FaultUnproven(`${description} is still running after kill -9`)
        await sleep(100)
      }
      gone.push(description)
    }
    const ended = (await inspectContainers(world, servicesOf(world.topology, target))).filter(
      (each) => each.state === 'exited',
    )
    const withIt = ended.length === 0 ? '' : `, and so has ${ended.map((each) => each.label).join(', ')}`
    return `${gone.join(', ')} has exited${withIt}`
  },

  heal(world, entry, claimOwners = noClaims) {
    return startStoppedContainers(
      world,
      servicesOf(world.topology, crashDetail.parse(entry.detail).target),
      claimOwners,
    )
  },

  async isHealed(world, entry, claimOwners = noClaims) {
    const { target, process } = crashDetail.parse(entry.detail)
    const targets = servicesOf(world.topology, target)
    const free = unclaimedTargets(targets, 'dead', claimOwners)
    if ((await checkContainersRunning(world, free)) !== null) return null
    for (const each of free) if (!(await isBack(world, each, process))) return null
    return `${target} is running, and ${process} has restarted or its server responds${describeClaims(targets, 'dead', claimOwners)}`
  },
}
