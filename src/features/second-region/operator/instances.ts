// Selects the containers of one region by their part in a move. Pure.
import type { ComposeTopology, Instance } from '#compose/topology.ts'
import type { Region } from '#schema/topology/sites.ts'
import { regionA, regionB, twinOf } from '../topology.ts'

export const otherRegion = (region: Region): Region => (region === regionA ? regionB : regionA)
export const namesOf = (instances: readonly Instance[]): string[] => instances.map(({ service }) => service)
/** The name that one of the user's services has in a region. */
export const nameIn = (region: Region, name: string): string => (region === regionA ? name : twinOf(name))

export function servesBothRegions({ secondRegion }: ComposeTopology, { source }: Instance): boolean {
  return secondRegion!.firstRegionOnly.includes(source)
}

/** The user's services that have no replica. */
export function appsIn({ instances, secondRegion }: ComposeTopology, region: Region): readonly Instance[] {
  const stores = secondRegion!.replicated.map((name) => nameIn(region, name))
  return instances.filter(
    ({ site, service, isGenerated }) => site === region && !isGenerated && !stores.includes(service),
  )
}
