// Which region serves, and whether the other is its standby. A team's own steps move the users, so that is observed.
import { z } from 'zod'
import { dormantTargets } from '#world/registry.ts'
import { standbyFailure } from '../evidence.ts'
import { regionA, regionB } from '../topology.ts'
import { includesTarget } from '#schema/topology/service.ts'
import { type Region, regionName } from '#schema/topology/sites.ts'
import { type ComposeWorld, hasLeftHome } from '#compose/health.ts'

const group = 'regions'

const standbyState = z.object({
  /** Whether region b was made a standby after region a last became the primary. */
  hasStandby: z.boolean().default(false),
  /** Set if the app of a new world's standby did not start. It is then kept stopped. */
  standbyFailure: standbyFailure.optional(),
})
export type StandbyState = z.infer<typeof standbyState>

/** @throws Error if the WAN does not respond */
export async function readStandbyState(world: ComposeWorld): Promise<StandbyState> {
  return standbyState.parse(await world.wan.readState(group))
}

export function writeStandbyState(world: ComposeWorld, state: StandbyState): Promise<void> {
  return world.wan.changeState(group, { ...state, standbyFailure: state.standbyFailure ?? null })
}

/** The region that has received the last writes and files of a planned move. Files leave no other sign of that. */
export async function readCaughtUpRegion(world: ComposeWorld): Promise<Region | undefined> {
  return regionName.optional().parse((await world.wan.readState(group))['caughtUp'])
}

export function writeCaughtUpRegion(world: ComposeWorld, region: Region | null): Promise<void> {
  return world.wan.changeState(group, { caughtUp: region })
}

/** The IDs of the faults that have cut a link. */
export async function findOutages(world: ComposeWorld): Promise<readonly string[]> {
  const cuts = (await world.wan.linkChanges()).filter(({ set }) => set.up === false)
  return [...new Set(cuts.map(({ id }) => id))]
}

export async function readPrimaryRegion(world: ComposeWorld): Promise<Region> {
  return (await hasLeftHome(world)) ? regionB : regionA
}

/** The regions whose app accepts writes. */
export async function readServingRegions(world: ComposeWorld): Promise<readonly Region[]> {
  const { secondRegion, regions, entryPoints } = world.topology
  if (secondRegion === undefined) return regions
  const [primary, stopped] = await Promise.all([readPrimaryRegion(world), dormantTargets(world)])
  if (primary === regionA && secondRegion.pattern !== 'one-writer') return [regionA]
  return regions.filter(
    (site) => site === primary || !includesTarget(stopped, { service: entryPoints!.hosts[site]!, site }),
  )
}
