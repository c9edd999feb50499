// The operator's record of which region serves, and which services it keeps stopped. It lasts as long as the world.
import { z } from 'zod'
import type { ContainerWorld } from '#stacks/plugin.ts'
import { standbyFailure } from '#schema/record/evidence.ts'
import { regionA } from '#schema/topology/second-region.ts'
import { wanTarget } from '#schema/topology/service.ts'
import { type Region, regionName } from '#schema/topology/sites.ts'
import type { ComposeTopology } from '../topology.ts'

type ComposeWorld = ContainerWorld<ComposeTopology>

const stateFile = '/var/lib/firedrill/wan/regions.json'

const regionState = z.object({
  primary: regionName,
  /** The regions whose app accepts writes. */
  serving: z.array(regionName),
  /** Whether the other region receives the primary's data. */
  hasStandby: z.boolean(),
  /** The services that no heal may start. This is the fence. */
  stopped: z.array(z.string()),
  /** Set if the app of a new world's standby did not start. It is then kept stopped. */
  standbyFailure: standbyFailure.optional(),
})
export type RegionState = z.infer<typeof regionState>

/** @throws Error if the WAN does not respond */
export async function readRegionState(world: ComposeWorld): Promise<RegionState> {
  const { stdout } = await world.exec(wanTarget, ['sh', '-c', `[ ! -e ${stateFile} ] || cat ${stateFile}`])
  if (stdout !== '') return regionState.parse(JSON.parse(stdout))
  const stopped = world.topology.instances.filter(({ isDormant }) => isDormant).map(({ service }) => service)
  return { primary: regionA, serving: [regionA], hasStandby: false, stopped }
}

export async function writeRegionState(world: ComposeWorld, state: RegionState): Promise<void> {
  const script = `printf %s "$1" >${stateFile}.new && mv ${stateFile}.new ${stateFile}`
  const { exitCode, stderr } = await world.exec(wanTarget, ['sh', '-c', script, 'sh', JSON.stringify(state)])
  if (exitCode !== 0) throw new Error(`the state of the regions could not be saved: ${stderr.trim()}`)
}

/** The regions whose app accepts writes. */
export async function readServingRegions(world: ComposeWorld): Promise<readonly Region[]> {
  return world.topology.secondRegion === undefined ? world.topology.regions : (await readRegionState(world)).serving
}
