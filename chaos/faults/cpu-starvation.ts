// Limits containers to a fraction of one CPU to simulate a noisy neighbor. The kernel's throttling counter verifies it.
import { setTimeout as sleep } from 'node:timers/promises'
import { z } from 'zod'
import { settleAllOrThrow } from '#runtime/all-done.ts'
import type { RunningWorld, Target } from '#world/running-world.ts'
import { inspectContainers } from '../proof/containers.ts'
import { FaultUnproven, type FaultHandler } from '../fault.ts'
import { claimOn } from '../claims.ts'
import { readContainerLimits, findChangedLimit, savedLimits } from '../proof/limits.ts'
import { formatTargetName, regionsOfServices, servicesOf } from '../proof/targets.ts'
import { timeOnWanClock } from '#world/view/wan-calls.ts'

const starvationDetail = z.object({ target: z.string(), share: z.number(), before: savedLimits })

/** How long to wait for throttling under the container's own load before adding artificial load. */
const ownWorkMs = 1000
const pollIntervalMs = 100

/** A busy loop that exceeds the quota of a 100 ms scheduler period. Needed because an idle container is never throttled. */
const work = (share: number): string =>
  `i=0; while [ $i -lt ${Math.round(40_000 + 400_000 * share)} ]; do i=$((i+1)); done`

/** Checked first: a busy container is throttled immediately, and an added busy loop would take it almost a minute. */
async function isThrottledAlready(world: RunningWorld, target: Target): Promise<boolean> {
  const before = (await world.statistics(target)).throttledPeriods
  const deadlineMs = performance.now() + ownWorkMs
  while (performance.now() < deadlineMs) {
    await sleep(pollIntervalMs)
    if ((await world.statistics(target)).throttledPeriods > before) return true
  }
  return false
}

async function isThrottled(world: RunningWorld, target: Target, share: number): Promise<boolean> {
  const before = (await world.statistics(target)).throttledPeriods
  const loop = work(share)
  await world.exec(target, ['sh', '-c', `(${loop}) & (${loop}) & wait`])
  return (await world.statistics(target)).throttledPeriods > before
}

export const cpuStarvation: FaultHandler<'cpu-starvation'> = {
  summary: 'limit containers to a fraction of one CPU (default: 0.05); healing restores the previous limit',
  expected: (_, spec) =>
    `${spec.target}: slow responses, with ${Math.round(spec.share * 100)} % of one CPU per container`,
  touches: (layout, spec) => servicesOf(layout, spec.target).map(formatTargetName),
  affectedRegions: regionsOfServices,
  claims: (layout, target) => servicesOf(layout, target).map(claimOn('cpu')),

  detail: (_, spec) => ({ target: spec.target, share: spec.share }),

  async survey(world, spec) {
    return { before: await readContainerLimits(world, servicesOf(world.topology, spec.target)) }
  },

  inject(world, entry) {
    const { target, share } = starvationDetail.parse(entry.detail)
    return timeOnWanClock(world, () =>
      settleAllOrThrow(servicesOf(world.topology, target).map(async (each) => world.limit(each, { cpus: share }))),
    )
  },

  async prove(world, entry) {
    const { target, share } = starvationDetail.parse(entry.detail)
    for (const each of servicesOf(world.topology, target))
      if (!(await isThrottledAlready(world, each)) && !(await isThrottled(world, each, share)))
        throw new FaultUnproven(
          `the kernel did not throttle ${formatTargetName(each)} under a load of more than ${share} CPU`,
        )
    return `${target}: throttled by the kernel at ${share} CPU`
  },

  probeEnded(world, entry) {
    const { target, share } = starvationDetail.parse(entry.detail)
    return findChangedLimit(world, servicesOf(world.topology, target), { cpus: share })
  },

  async heal(world, entry) {
    const { target, before } = starvationDetail.parse(entry.detail)
    await settleAllOrThrow(
      servicesOf(world.topology, target).map(async (each) =>
        world.limit(each, { cpus: before[formatTargetName(each)]?.cpus ?? null }),
      ),
    )
  },

  async isHealed(world, entry) {
    const { target, share, before } = starvationDetail.parse(entry.detail)
    for (const each of await inspectContainers(world, servicesOf(world.topology, target))) {
      const had = before[each.label]?.cpus ?? null
      if ((await world.limitsOf(each)).cpus !== had) return null
      if (had === null && each.state === 'running' && (await isThrottled(world, each, share))) return null
    }
    return `${target}: the previous CPU limit is restored and throttling has stopped`
  },
}
