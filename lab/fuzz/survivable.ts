// Determines which containers a set of faults claims, and whether service must recover while they are active.
import { type Layout, majorityOf } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { claimsOf } from '#chaos/conflicts.ts'
import { regionOf, servicesOf } from '#chaos/proof/targets.ts'
import type { GeneratedFault } from './faults.ts'

type FaultInput = GeneratedFault['spec']

/**
 * Returns the containers that a fault kills, pauses or crashes a process in. A schedule allows one such fault per container
 * at a time, so that each fault can be verified separately.
 */
export function claimedContainers(layout: Layout, { kind, target }: FaultInput): ReadonlySet<string> {
  if (kind === 'postgres-crash') return new Set([`postgres.${regionOf(layout, target)}`])
  return new Set(claimsOf(layout, { kind, target }).map((hold) => hold.replace(/^\w+:/, '')))
}

/** Returns the regions that cannot be primary or confirm commits under a fault; null if a failover cannot work around it. */
function affectedRegions(layout: Layout, spec: FaultInput): readonly Region[] | null {
  switch (spec.kind) {
    case 'power-loss':
    case 'region-freeze':
    case 'postgres-crash':
      return [regionOf(layout, spec.target)]
    case 'partition':
      if (spec.background === true) return []
      // Controllers do not monitor client connectivity, so cutting only app or DNS traffic causes no failover.
      return spec.class === 'app' || spec.class === 'dns' ? null : [regionOf(layout, spec.target)]
    case 'link-degrade':
      return spec.background === true ? [] : null
    case 'container-kill':
      break
  }
  if (spec.background === true) return []
  const killed = servicesOf(layout, spec.target)
  if (killed.some(({ service }) => service === 'glb')) return null
  return layout.regions.filter((region) => killed.some((each) => each.site === region))
}

/** Whether these faults together leave a majority of regions healthy, in which case every client must be served. */
export function isSurvivable(layout: Layout, faults: readonly FaultInput[]): boolean {
  const hit = faults.map((each) => affectedRegions(layout, each))
  if (hit.includes(null)) return false
  return new Set(hit.flatMap((each) => each ?? [])).size <= layout.regions.length - majorityOf(layout)
}
