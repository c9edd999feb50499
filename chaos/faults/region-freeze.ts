import { z } from 'zod'
import { regionName } from '#protocol/sites.ts'
import type { FaultHandler } from '../fault.ts'
import { claimOn, noClaims } from '../claims.ts'
import { checkThawed, provePaused, thaw } from '../proof/pausing.ts'
import { containerFaultStatus } from '../proof/snapshot.ts'
import { containersOf, regionOf } from '../proof/targets.ts'
import { targetName } from '#world/running-world.ts'
import { timeOnWanClock } from '#world/wan-calls.ts'

const freezeDetail = z.object({ region: regionName })

export const regionFreeze: FaultHandler<'region-freeze'> = {
  summary: 'pause every container of a region, leaving sockets open; healing resumes them',
  expected: (_, spec) =>
    `${spec.target} freezes with its connections open; if it was the primary, another region takes over (if there is one), which it discovers on resuming`,
  touches: (topology, spec) => containersOf(topology, regionOf(topology, spec.target)).map(targetName),
  affectedRegions: (topology, target) => [regionOf(topology, target)],
  takesRegion: 'frozen',
  claims: (topology, target) => containersOf(topology, regionOf(topology, target)).map(claimOn('paused')),

  detail: (topology, spec) => ({ region: regionOf(topology, spec.target) }),

  inject(world, entry) {
    const { region } = freezeDetail.parse(entry.detail)
    return timeOnWanClock(world, () => world.pause(containersOf(world.topology, region)))
  },

  prove(world, entry) {
    const { region } = freezeDetail.parse(entry.detail)
    return provePaused(world, containersOf(world.topology, region), `region ${region}`)
  },

  endedIn: (topology, entry, snapshot) =>
    containerFaultStatus(containersOf(topology, freezeDetail.parse(entry.detail).region), 'paused', snapshot),

  heal(world, entry, claimOwners = noClaims) {
    return thaw(world, containersOf(world.topology, freezeDetail.parse(entry.detail).region), claimOwners)
  },

  isHealed(world, entry, claimOwners = noClaims) {
    const { region } = freezeDetail.parse(entry.detail)
    return checkThawed(world, containersOf(world.topology, region), `region ${region}`, claimOwners)
  },
}
