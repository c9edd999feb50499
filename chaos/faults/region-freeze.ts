// Every container of a region is paused: sockets stay open, nothing answers, and on thaw each process goes on where it was.
import { z } from 'zod'
import { regionName } from '#protocol/sites.ts'
import type { FaultHandler } from '../fault.ts'
import { holdOn, nothingHeld } from '../held.ts'
import { isThawed, provePaused, thaw } from '../proof/pausing.ts'
import { containersStay } from '../proof/sight.ts'
import { containersOf, nameOf, regionOf } from '../proof/targets.ts'
import { between } from '#world/view/wan-calls.ts'

const freezeDetail = z.object({ region: regionName })

export const freeze: FaultHandler<'region-freeze'> = {
  summary:
    'every container of a region is paused: sockets stay open, nothing answers; heal lets each go on where it was',
  expected: (_, spec) =>
    `${spec.target} stands still with its connections open; if it was primary and there is another region, that takes over, and at the thaw it finds that it was replaced`,
  touches: (layout, spec) => containersOf(layout, regionOf(layout, spec.target)).map(nameOf),
  hits: (layout, target) => [regionOf(layout, target)],
  takesRegion: 'frozen',
  holds: (layout, target) => containersOf(layout, regionOf(layout, target)).map(holdOn('paused')),

  detail: (layout, spec) => ({ region: regionOf(layout, spec.target) }),

  inject(world, entry) {
    const { region } = freezeDetail.parse(entry.detail)
    return between(world, () => world.pause(containersOf(world.topology, region)))
  },

  prove(world, entry) {
    const { region } = freezeDetail.parse(entry.detail)
    return provePaused(world, containersOf(world.topology, region), `region ${region}`)
  },

  endedIn: (layout, entry, sight) =>
    containersStay(containersOf(layout, freezeDetail.parse(entry.detail).region), 'paused', sight),

  heal(world, entry, held = nothingHeld) {
    return thaw(world, containersOf(world.topology, freezeDetail.parse(entry.detail).region), held)
  },

  isHealed(world, entry, held = nothingHeld) {
    const { region } = freezeDetail.parse(entry.detail)
    return isThawed(world, containersOf(world.topology, region), `region ${region}`, held)
  },
}
