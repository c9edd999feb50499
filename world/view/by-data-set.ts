// A world seen through one data set after another: whoever asks a process of such a view asks the one that serves that data set.
import { type DataSet, dataSetsOf, portsOf } from '#protocol/data-set.ts'
import type { Site } from '#protocol/sites.ts'
import { seenThrough } from '#protocol/topology.ts'
import type { Gateway, RunningWorld } from '../running-world.ts'

/** The first is `world` itself. All share its containers and its gateway, and end with it. */
export function byDataSet(world: RunningWorld): readonly RunningWorld[] {
  return dataSetsOf(world.topology).map((dataSet) => (dataSet.place === 0 ? world : viewOf(world, dataSet)))
}

/** Those of them that a site holds. */
export function heldBy(world: RunningWorld, site: Site | null): readonly RunningWorld[] {
  return byDataSet(world).filter(({ dataSet }) => dataSet.replicas.some((region) => region === site))
}

function viewOf(world: RunningWorld, dataSet: DataSet): RunningWorld {
  const { gateway, topology } = world
  const port = portsOf(dataSet).control
  const control: Gateway['control'] = (host, call) => gateway.control(host, { port, ...call })
  const own = {
    dataSet,
    topology: seenThrough(topology, dataSet),
    gateway: Object.create(gateway, { control: { value: control } }) as Gateway,
  }
  return Object.create(world, Object.getOwnPropertyDescriptors(own)) as RunningWorld
}

/** What is missing in any data set; where there are several, each with the name of its own. */
export async function missingInEach(
  world: RunningWorld,
  missingIn: (view: RunningWorld) => Promise<readonly string[]>,
): Promise<readonly string[]> {
  const views = byDataSet(world)
  if (views.length === 1) return missingIn(world)
  const missing = await Promise.all(views.map(missingIn))
  return views.flatMap(({ dataSet }, index) => (missing[index] ?? []).map((each) => `${dataSet.name}: ${each}`))
}

/** What shows something in every data set that a site holds; null while one of them does not show it. */
export async function shownInEach(
  world: RunningWorld,
  site: Site | null,
  shownIn: (view: RunningWorld) => Promise<string | null>,
): Promise<string | null> {
  const shown = await Promise.all(heldBy(world, site).map(shownIn))
  return shown.includes(null) ? null : [...new Set(shown)].join('; ')
}
