// Pure rules that turn the DNS servers' votes into the regions to which a name resolves.
import { z } from 'zod'
import { isRemoteArea, mapSites, roundTripMs } from '#schema/topology/layout.ts'
import { type Region, regionName, type Site } from '#schema/topology/sites.ts'
import * as api from '#schema/steering/agent.ts'
import { preferredRegions, splitTraffic } from '#schema/steering/policy.ts'
import type { SteeringConfig } from '#util/config.ts'

/** One health checker's view, by data set. `writes` is null unless the stack routes writes. */
export const vote = z.record(
  z.string(),
  z.object({ levels: z.record(regionName, api.healthLevel), writes: regionName.nullable() }),
)
export type Vote = z.infer<typeof vote>

export type RoutingConfig = Pick<SteeringConfig, 'topology' | 'settings' | 'origins'>

/** Servers with the same state give a client group the same answer. */
export interface RoutingState {
  readonly health: Vote
  /** Measured round trips in ms, by region and client area. */
  readonly latencies: Readonly<Record<Region, Readonly<Record<string, number>>>>
  readonly traffic: api.TrafficOverrides
}

export interface Route {
  readonly dataSet: api.Origins['dataSets'][number]
  readonly kind: 'writes' | 'reads'
  readonly site: Site
}

/**
 * Combines the DNS servers' votes. A region is down or degraded only if a strict majority says so. The write region
 * comes from the first voter that does not consider its chosen region down, so that a server whose own health checks
 * fail still follows a failover.
 * @param votes at least one, starting with this server's
 */
export function countVotes({ dataSets }: api.Origins, votes: readonly Vote[]): Vote {
  const count = ({ name, regions }: Route['dataSet']): Vote[string] => {
    const cast = votes.flatMap((ballot) => ballot[name] ?? [])
    const levelOf = (region: Region): api.HealthLevel => {
      const isMajority = (...bad: unknown[]) =>
        cast.filter(({ levels }) => bad.includes(levels[region])).length > cast.length / 2
      if (isMajority('down')) return 'down'
      return isMajority('down', 'degraded') ? 'degraded' : 'healthy'
    }
    const informed = cast.find(({ levels, writes }) => writes !== null && levels[writes] !== 'down') ?? cast[0]
    return { levels: mapSites(regions, levelOf), writes: informed?.writes ?? null }
  }
  return Object.fromEntries(dataSets.map((dataSet) => [dataSet.name, count(dataSet)]))
}

/** `split` is empty if all regions are down. `normal` is the split without failures or overrides. */
export function planRoute(
  { topology, settings }: RoutingConfig,
  { health, latencies, traffic }: RoutingState,
  { dataSet, kind, site }: Route,
): Readonly<{ preferred: readonly Region[]; split: api.TrafficSplit; normal: api.TrafficSplit }> {
  const { levels, writes } = health[dataSet.name] ?? {}
  if (kind === 'writes' && writes) return { preferred: [writes], split: { [writes]: 1 }, normal: { [writes]: 1 } }
  const latencyOf = (region: Region): number => latencies[region]?.[site] ?? roundTripMs(topology, site, region)
  const preferred = [...preferredRegions(topology, settings, site, dataSet.regions)]
  if (settings.policy === 'latency' && isRemoteArea(topology, site))
    preferred.sort((left, right) => latencyOf(left) - latencyOf(right))
  const policy = { preferred, weights: settings.policy === 'weighted' ? settings.weights : undefined }
  return {
    preferred,
    split: splitTraffic({ ...policy, levelOf: (region) => levels?.[region] ?? 'down', traffic }),
    normal: splitTraffic({ ...policy, levelOf: () => 'healthy', traffic: { shifts: {}, drained: [] } }),
  }
}

/**
 * Returns one region, or all of them if all are down. Groups are divided in proportion, to within one group, and a group
 * leaves its normal region only if that region has to lose traffic.
 * @param client its group, or else a random `point` in [0, 1]
 */
export function chooseRegions(
  config: RoutingConfig,
  state: RoutingState,
  route: Route,
  client: { readonly group: number | null; readonly point: number },
): readonly Region[] {
  const { preferred, split, normal } = planRoute(config, state, route)
  if (Object.keys(split).length === 0) return preferred
  const pick = (fractions: api.TrafficSplit, point: number): Region => {
    // The initial value absorbs rounding errors in the sum.
    let sum = 1e-9
    return route.dataSet.regions.find((region) => fractions[region] && point < (sum += fractions[region]))!
  }
  if (client.group === null) return [pick(split, client.point)]
  const { groups } = config.settings
  const points = Array.from({ length: groups }, (_, group) => (group + 0.5) / groups)
  const vacant = points.map((point) => pick(split, point))
  const take = (region: Region) => (vacant.includes(region) ? vacant.splice(vacant.indexOf(region), 1) : null)
  const staying = points.map((point) => take(pick(normal, point)))
  return staying.map((kept) => kept ?? vacant.splice(0, 1))[client.group % groups]!
}
