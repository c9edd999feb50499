import { z } from 'zod'
import type { FaultHandler } from '../fault.ts'
import { claimOn, noClaims } from '../claims.ts'
import { checkThawed, provePaused, thaw } from '../proof/pausing.ts'
import { containerFaultStatus } from '../proof/snapshot.ts'
import { regionsOfServices, servicesOf } from '../proof/targets.ts'
import { targetName } from '#world/running-world.ts'
import { timeOnWanClock } from '#world/wan-calls.ts'

const pauseDetail = z.object({ target: z.string() })

export const containerPause: FaultHandler<'container-pause'> = {
  summary: 'pause containers, leaving their sockets open; healing resumes them',
  expected: (_, spec) => `${spec.target}: connections stay open, calls to it time out`,
  touches: (topology, spec) => servicesOf(topology, spec.target).map(targetName),
  affectedRegions: regionsOfServices,
  claims: (topology, target) => servicesOf(topology, target).map(claimOn('paused')),

  detail: (_, spec) => ({ target: spec.target }),

  inject(world, entry) {
    const { target } = pauseDetail.parse(entry.detail)
    return timeOnWanClock(world, () => world.pause(servicesOf(world.topology, target)))
  },

  prove(world, entry) {
    const { target } = pauseDetail.parse(entry.detail)
    return provePaused(world, servicesOf(world.topology, target), target)
  },

  endedIn: (topology, entry, snapshot) =>
    containerFaultStatus(servicesOf(topology, pauseDetail.parse(entry.detail).target), 'paused', snapshot),

  heal(world, entry, claimOwners = noClaims) {
    return thaw(world, servicesOf(world.topology, pauseDetail.parse(entry.detail).target), claimOwners)
  },

  isHealed(world, entry, claimOwners = noClaims) {
    const { target } = pauseDetail.parse(entry.detail)
    return checkThawed(world, servicesOf(world.topology, target), target, claimOwners)
  },
}
