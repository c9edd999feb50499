// Pure rules that divide a site's traffic among the regions, for DNS and the load balancer alike.
import { isRemoteArea, nearestFirst } from '../topology/layout.ts'
import type { Region, Site } from '../topology/sites.ts'
import type { Topology } from '../topology/topology.ts'
import type { HealthLevel, TrafficOverrides, TrafficSplit } from './agent.ts'
import type { SteeringSettings } from './settings.ts'

/** Sorts `regions` in the order in which a site prefers them: by default, nearest first. */
export function preferredRegions(
  topology: Topology,
  { policy, geo, order }: SteeringSettings,
  site: Site,
  regions: readonly Region[],
): readonly Region[] {
  const byArea = isRemoteArea(topology, site) ? (geo[site] ?? []) : []
  const stated = policy === 'failover' ? [...order, topology.home, ...regions] : byArea
  return [...new Set([...stated, ...nearestFirst(topology, site, regions)])].filter((region) =>
    regions.includes(region),
  )
}

export interface SplitInput {
  readonly preferred: readonly Region[]
  /** Without weights, the first usable region receives everything. A region without a weight is a last resort. */
  readonly weights?: SteeringSettings['weights']
  readonly levelOf: (region: Region) => HealthLevel
  readonly traffic: Pick<TrafficOverrides, 'shifts' | 'drained'>
}

/**
 * Divides the traffic among the regions. Health takes precedence over the operator: a drained or shifted region keeps
 * its traffic if no other is as healthy. Shifted traffic is not shifted a second time, and avoids regions that are
 * being evacuated themselves. Returns `{}` if all regions are down.
 */
export function splitTraffic({ preferred, weights = {}, levelOf, traffic }: SplitInput): TrafficSplit {
  const prefer = (regions: readonly Region[], isBetter: (region: Region) => boolean): readonly Region[] =>
    regions.some(isBetter) ? regions.filter(isBetter) : regions
  const divide = (regions: readonly Region[]): (readonly [Region, number])[] => {
    const total = regions.reduce((sum, region) => sum + (weights[region] ?? 0), 0)
    return regions.map((region, index) => [region, total === 0 ? Number(index === 0) : (weights[region] ?? 0) / total])
  }
  const shifted = (region: Region): number => (traffic.shifts[region]?.percent ?? 0) / 100
  const alive = preferred.filter((region) => levelOf(region) !== 'down')
  const healthiest = prefer(alive, (region) => levelOf(region) === 'healthy')
  const usable = prefer(healthiest, (region) => !traffic.drained.includes(region))
  const split = new Map<Region, number>()
  const add = (region: Region, fraction: number): unknown =>
    fraction > 0 && split.set(region, (split.get(region) ?? 0) + fraction)
  for (const [from, fraction] of divide(usable)) {
    const others = usable.filter((region) => region !== from && shifted(region) < 1)
    const named = prefer(others, (region) => region === traffic.shifts[from]?.to)
    const moved = others.length === 0 ? 0 : fraction * shifted(from)
    add(from, fraction - moved)
    for (const [to, part] of divide(prefer(named, (region) => shifted(region) === 0))) add(to, moved * part)
  }
  return Object.fromEntries(split)
}
