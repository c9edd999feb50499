// Determines which regions are at standby size and how that affects their containers (contributing/protocol.md#patterns-and-the-provisioner).
import { includesTarget, type Target } from '#schema/topology/service.ts'
import { hostsOf, regionsWith } from '#services/shared/reference/hosts.ts'
import type { RegionHost } from '#services/shared/reference/host-numbers.ts'
import { patterns } from '#services/shared/reference/patterns/patterns.ts'
import { regionsAtStandbySize } from '#services/shared/reference/provisioner.ts'
import type { Region } from '#schema/topology/sites.ts'
import { mapStores, storeNames } from '#services/shared/reference/stores.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { fullMemoryMiB } from '../deployment/services.ts'
import type { ReferenceWorld } from './data-set-view.ts'
import { readProvisioner } from './device-calls.ts'

export function hasStandbySize({ pattern }: Pick<ReferenceTopology, 'pattern'>): boolean {
  return patterns[pattern].standby !== null
}

/** Returns the regions at standby size. @throws Error if the pattern has a standby size and the WAN does not respond */
export async function readStandbyRegions(world: ReferenceWorld): Promise<readonly Region[]> {
  return hasStandbySize(world.topology) ? regionsAtStandbySize((await readProvisioner(world)).orders) : []
}

function containersIn(
  topology: ReferenceTopology,
  regions: readonly Region[],
  hosts: readonly string[],
): readonly Target[] {
  return regions.flatMap((site) =>
    hosts.filter((host) => host in hostsOf(topology, site)).map((host) => ({ site, service: host as RegionHost })),
  )
}

/** Returns the containers that are stopped at standby size, in start order. */
export function dormantTargets(topology: ReferenceTopology, standbys: readonly Region[]): readonly Target[] {
  return containersIn(topology, standbys, patterns[topology.pattern].standby?.stopped ?? [])
}

/** Returns the containers that are CPU-limited at standby size, with their limit in cores. */
export function cpuLimitedTargets(
  topology: ReferenceTopology,
  standbys: readonly Region[],
): readonly (Target & { readonly cpus: number })[] {
  return Object.entries(patterns[topology.pattern].standby?.cpus ?? {}).flatMap(([host, cpus]) =>
    containersIn(topology, standbys, [host]).map((target) => ({ ...target, cpus })),
  )
}

/** Returns the containers whose memory is halved at standby size, with their full limit. */
export function memoryLimitedTargets(
  topology: ReferenceTopology,
  standbys: readonly Region[],
): readonly (Target & { readonly fullBytes: number })[] {
  return (patterns[topology.pattern].standby?.halved ?? []).flatMap((host) =>
    containersIn(topology, standbys, [host]).map((target) => ({ ...target, fullBytes: fullMemoryMiB(host) * 2 ** 20 })),
  )
}

/** @throws as `readStandbyRegions` */
export async function readDormantTargets(world: ReferenceWorld): Promise<readonly Target[]> {
  return dormantTargets(world.topology, await readStandbyRegions(world))
}

/** Removes dormant stores from a topology, so that they are neither probed nor read. */
export function withoutDormant(topology: ReferenceTopology, dormant: readonly Target[]): ReferenceTopology {
  if (dormant.length === 0) return topology
  const resting = storeNames.filter((store) => dormant.some(({ service }) => service === store))
  const stores = mapStores(resting, (service) =>
    regionsWith(topology, service).filter((site) => !includesTarget(dormant, { site, service })),
  )
  return { ...topology, stores: { ...topology.stores, ...stores } }
}
