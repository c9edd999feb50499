// Checks that the world is healthy and idle before a drill, and records the initial state of its stores.
import { storesForEntity } from '#measure/final-reads/entity.ts'
import { workloads } from '#measure/workloads/workloads.ts'
import type { Check } from '#protocol/journal.ts'
import { prepareReaders, type Readers } from '#measure/final-reads/readers.ts'
import type { LoadedRunbook } from '#runbook/validate.ts'
import { messageOf } from '#runtime/message-of.ts'
import { UserError } from '#runtime/user-error.ts'
import { waitUntil } from '#runtime/wait.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { topologyDifferences } from '#world/topology-difference.ts'
import { dataSetViews, unmetConditionsAcrossDataSets } from '#world/view/by-data-set.ts'
import { currentEpoch, unmetFreshWorldConditions } from '#world/view/conditions.ts'
import { readDormantTargets } from '#world/view/sizes.ts'
import { readControllersView, readWorldView } from '#world/view/view-world.ts'
import { linkCounters, readLinksState, readLedger } from '#world/view/wan-calls.ts'
import { loadedAreas } from './load.ts'
import { checkSharedClock } from './one-clock.ts'

/** The drill cannot start because the world is unhealthy, is busy or has a different topology. Exit code 3. */
export class DrillRefused extends UserError {
  override readonly name = 'DrillRefused'
}

/** Initial state of one data set. */
export interface LaneBaseline {
  readonly epoch: { readonly epoch: number; readonly region: string | null } | null
  readonly readers: Readers
}

export interface DrillBaseline {
  readonly carried: WanTraffic
  readonly clock: Check
  /** In the order of `dataSetViews`. */
  readonly lanes: readonly LaneBaseline[]
}

interface WanTraffic {
  readonly bytes: number
  /** Start time of the WAN process. A restart resets the counters. */
  readonly sinceNs: string
}

const readyWithinMs = 120_000

export async function readWanTraffic(world: RunningWorld): Promise<WanTraffic> {
  const [{ links }, { sinceNs }] = await Promise.all([linkCounters(world), readLinksState(world)])
  return { bytes: links.reduce((sum, link) => sum + link.bytes, 0), sinceNs }
}

/** @throws DrillRefused, or Interrupted */
export async function runPreflight(
  world: RunningWorld,
  loaded: LoadedRunbook,
  note: (text: string) => void,
  signal: AbortSignal,
): Promise<DrillBaseline> {
  const differing = topologyDifferences(loaded.runbook.topology, world.topology)
  if (differing.length > 0)
    throw new DrillRefused(
      `world ${world.name} has a different topology: ${differing.map(({ name, actual, wanted }) => `${name} is ${actual}, ${loaded.name} needs ${wanted}`).join('; ')}. Take it down first, or choose another world with --world NAME`,
    )
  const ledger = await readLedger(world)
  if (ledger.length > 0)
    throw new DrillRefused(
      `world ${world.name} still has faults (${ledger.map((entry) => `${entry.kind} of ${entry.target}`).join(', ')}): run ./firedrill heal --world ${world.name}`,
    )
  const views = dataSetViews(world)
  const busy = new Set((await Promise.all(views.map((view) => loadedAreas(view)))).flat())
  if (busy.size > 0)
    throw new DrillRefused(
      `another drill is generating load in world ${world.name} (from ${[...busy].join(', ')}). Wait for it to finish or, if it was killed, run ./firedrill heal --world ${world.name}`,
    )
  const { entity } = workloads[loaded.runbook.load.workload]
  const prepared = new Map<string, Readers>()
  const checkDataSet = async (view: RunningWorld): Promise<readonly string[]> => {
    const { home } = view.topology
    const snapshot = await readWorldView(view)
    const missing = unmetFreshWorldConditions(snapshot, home)
    if (missing.length > 0) return missing
    try {
      prepared.set(view.dataSet.name, await prepareReaders(storesForEntity(view, entity, snapshot.sizes.dormant), home))
      return []
    } catch (error) {
      return [`cannot read the stores: ${messageOf(error)}`]
    }
  }
  const missing = await waitUntil(() => unmetConditionsAcrossDataSets(world, checkDataSet), readyWithinMs, signal, note)
  if (missing.length > 0) throw new DrillRefused(`world ${world.name} is not healthy: ${missing.join('; ')}`)
  const lanes = views.map(async (view): Promise<LaneBaseline> => {
    const record = currentEpoch(await readControllersView(view))
    const epoch = record === null ? null : { epoch: record.epoch, region: record.primary }
    return { readers: prepared.get(view.dataSet.name) as Readers, epoch }
  })
  return {
    lanes: await Promise.all(lanes),
    carried: await readWanTraffic(world),
    clock: await checkSharedClock(world, await readDormantTargets(world)),
  }
}
