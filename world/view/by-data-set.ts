// Per-data-set views of a world. A view routes control requests to the ports of its data set.
import { type DataSet, dataSetsOf, portsOf } from '#protocol/data-set.ts'
import type { Site } from '#protocol/sites.ts'
import { topologyForDataSet } from '#protocol/topology.ts'
import type { Gateway, RunningWorld } from '../running-world.ts'

/** Returns one view per data set; the first is `world` itself. Views share its gateway and need no disposal. */
export function dataSetViews(world: RunningWorld): readonly RunningWorld[] {
  return dataSetsOf(world.topology).map((dataSet) => (dataSet.place === 0 ? world : viewOf(world, dataSet)))
}

/** Returns the views of the data sets that have a replica in `site`. */
export function dataSetViewsAt(world: RunningWorld, site: Site | null): readonly RunningWorld[] {
  return dataSetViews(world).filter(({ dataSet }) => dataSet.replicas.some((region) => region === site))
}

function viewOf(world: RunningWorld, dataSet: DataSet): RunningWorld {
  const { gateway, topology } = world
  const port = portsOf(dataSet).control
  const control: Gateway['control'] = (host, call) => gateway.control(host, { port, ...call })
  const own = {
    dataSet,
    topology: topologyForDataSet(topology, dataSet),
    gateway: Object.create(gateway, { control: { value: control } }) as Gateway,
  }
  return Object.create(world, Object.getOwnPropertyDescriptors(own)) as RunningWorld
}

/** Collects the unmet conditions of all data sets, prefixed with the data set's name if there are several. */
export async function unmetConditionsAcrossDataSets(
  world: RunningWorld,
  missingIn: (view: RunningWorld) => Promise<readonly string[]>,
): Promise<readonly string[]> {
  const views = dataSetViews(world)
  if (views.length === 1) return missingIn(world)
  const missing = await Promise.all(views.map(missingIn))
  return views.flatMap(({ dataSet }, index) => (missing[index] ?? []).map((each) => `${dataSet.name}: ${each}`))
}

/** Joins the proofs from all data sets in a site. Returns null if any of them has no proof yet. */
export async function proveInEachDataSet(
  world: RunningWorld,
  site: Site | null,
  prove: (view: RunningWorld) => Promise<string | null>,
): Promise<string | null> {
  const shown = await Promise.all(dataSetViewsAt(world, site).map(prove))
  return shown.includes(null) ? null : [...new Set(shown)].join('; ')
}
