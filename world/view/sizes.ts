// Which regions are at their standby size, as the provisioner has it, and what that means for their containers (docs/decisions/014).
import { hostsOf, regionsWith } from '#protocol/layout.ts'
import { patterns } from '#protocol/patterns/patterns.ts'
import { atStandbySize } from '#protocol/provisioner.ts'
import type { Region, RegionHost } from '#protocol/sites.ts'
import { ofStores, storeNames } from '#protocol/stores.ts'
import type { Topology } from '#protocol/topology.ts'
import { fullMemoryMiB } from '../docker/full-memory.ts'
import type { RunningWorld, Target } from '../running-world.ts'
import { readProvisioner } from './wan-calls.ts'

export function hasStandbySize({ pattern }: Pick<Topology, 'pattern'>): boolean {
  return patterns[pattern].standby !== null
}

/** @throws Error if the WAN does not answer; it is not asked where the pattern has one size */
export async function standbysOf(world: RunningWorld): Promise<readonly Region[]> {
  return hasStandbySize(world.topology) ? atStandbySize((await readProvisioner(world)).orders) : []
}

function containersIn(topology: Topology, regions: readonly Region[], hosts: readonly string[]): readonly Target[] {
  return regions.flatMap((site) =>
    hosts.filter((host) => host in hostsOf(topology, site)).map((host) => ({ site, service: host as RegionHost })),
  )
}

/** The containers that are stopped on purpose while these regions are at their standby size, in the order in which they are started. */
export function dormantIn(topology: Topology, standbys: readonly Region[]): readonly Target[] {
  return containersIn(topology, standbys, patterns[topology.pattern].standby?.stopped ?? [])
}

/** Those that have a share of a processor only, each with that share. */
export function smallIn(
  topology: Topology,
  standbys: readonly Region[],
): readonly (Target & { readonly processors: number })[] {
  return Object.entries(patterns[topology.pattern].standby?.processors ?? {}).flatMap(([host, processors]) =>
    containersIn(topology, standbys, [host]).map((target) => ({ ...target, processors })),
  )
}

/** Those that have half of their memory, each with the whole of it. */
export function halvedIn(
  topology: Topology,
  standbys: readonly Region[],
): readonly (Target & { readonly fullBytes: number })[] {
  return (patterns[topology.pattern].standby?.halved ?? []).flatMap((host) =>
    containersIn(topology, standbys, [host]).map((target) => ({ ...target, fullBytes: fullMemoryMiB(host) * 2 ** 20 })),
  )
}

export function isAmong(
  targets: readonly Target[],
  { site, service }: { readonly site: Target['site']; readonly service: string },
): boolean {
  return targets.some((each) => each.site === site && each.service === service)
}

/** @throws as `standbysOf` */
export async function dormantOf(world: RunningWorld): Promise<readonly Target[]> {
  return dormantIn(world.topology, await standbysOf(world))
}

/** A topology in which a store is only where it is to run: a dormant one is neither probed nor read. */
export function withoutDormant(topology: Topology, dormant: readonly Target[]): Topology {
  if (dormant.length === 0) return topology
  const resting = storeNames.filter((store) => dormant.some(({ service }) => service === store))
  const stores = ofStores(resting, (service) =>
    regionsWith(topology, service).filter((site) => !isAmong(dormant, { site, service })),
  )
  return { ...topology, stores: { ...topology.stores, ...stores } }
}
