// What a set of faults takes away: which containers it holds, and whether the service must come back while they last. Pure.
import { type Layout, majorityOf } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { holdsOf } from '#chaos/holds.ts'
import { regionOf, servicesOf } from '#chaos/proof/targets.ts'
import type { DrawnFault } from './faults.ts'

type Words = DrawnFault['words']

/**
 * The containers that a fault kills or pauses, or the process in it that it kills. Schedules have one at a time, so that what each does
 * is seen for itself.
 */
export function containersHeld(layout: Layout, { kind, target }: Words): ReadonlySet<string> {
  if (kind === 'postgres-crash') return new Set([`postgres.${regionOf(layout, target)}`])
  return new Set(holdsOf(layout, { kind, target }).map((hold) => hold.replace(/^\w+:/, '')))
}

/** The regions that a fault makes unfit to be primary or to confirm commits; null if it reaches beyond regions. */
function regionsHit(layout: Layout, words: Words): readonly Region[] | null {
  switch (words.kind) {
    case 'power-loss':
    case 'region-freeze':
    case 'postgres-crash':
      return [regionOf(layout, words.target)]
    case 'partition':
      if (words.background === true) return []
      // Whether clients reach an app is not what controllers look at, so a cut of only the apps moves nothing.
      return words.class === 'app' || words.class === 'dns' ? null : [regionOf(layout, words.target)]
    case 'link-degrade':
      return words.background === true ? [] : null
    case 'container-kill':
      break
  }
  if (words.background === true) return []
  const killed = servicesOf(layout, words.target)
  if (killed.some(({ service }) => service === 'glb')) return null
  return layout.regions.filter((region) => killed.some((each) => each.site === region))
}

/** Whether all of these together leave a majority of regions healthy, which must then serve every client. */
export function isSurvivable(layout: Layout, faults: readonly Words[]): boolean {
  const hit = faults.map((each) => regionsHit(layout, each))
  if (hit.includes(null)) return false
  return new Set(hit.flatMap((each) => each ?? [])).size <= layout.regions.length - majorityOf(layout)
}
