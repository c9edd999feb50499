// What a drill begins with: a world that is healthy and nobody else's, and what its stores hold by then.
import { holding } from '#measure/final-reads/entity.ts'
import { workloads } from '#measure/workloads/workloads.ts'
import type { Check } from '#protocol/journal.ts'
import { prepareReaders, type Readers } from '#measure/final-reads/readers.ts'
import type { LoadedRunbook } from '#runbook/validate.ts'
import { messageOf } from '#runtime/message-of.ts'
import { ToldError } from '#runtime/told-error.ts'
import { until } from '#runtime/wait.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { topologyDifferences } from '#world/topology-difference.ts'
import { byDataSet, missingInEach } from '#world/view/by-data-set.ts'
import { currentEpoch, missingForFresh } from '#world/view/conditions.ts'
import { dormantOf } from '#world/view/sizes.ts'
import { viewControllers, viewWorld } from '#world/view/view-world.ts'
import { linkCounters, linksState, readLedger } from '#world/view/wan-calls.ts'
import { loadedAreas } from './load.ts'
import { timesOfOneClock } from './one-clock.ts'

/** A drill that can't start: world not ready, other topology, other drill running. Exit code 3. */
export class DrillRefused extends ToldError {
  override readonly name = 'DrillRefused'
}

/** Of one data set. */
export interface BeforeLane {
  readonly epoch: { readonly epoch: number; readonly region: string | null } | null
  readonly readers: Readers
}

export interface Before {
  readonly carried: WanCarried
  readonly clock: Check
  /** In the order of `byDataSet`. */
  readonly lanes: readonly BeforeLane[]
}

interface WanCarried {
  readonly bytes: number
  /** When this WAN began. */
  readonly sinceNs: string
}

const readyWithinMs = 120_000

export async function wanCarried(world: RunningWorld): Promise<WanCarried> {
  const [{ links }, { sinceNs }] = await Promise.all([linkCounters(world), linksState(world)])
  return { bytes: links.reduce((sum, link) => sum + link.bytes, 0), sinceNs }
}

/** @throws DrillRefused, or Interrupted */
export async function refuseOrDescribe(
  world: RunningWorld,
  loaded: LoadedRunbook,
  note: (text: string) => void,
  signal: AbortSignal,
): Promise<Before> {
  const differing = topologyDifferences(loaded.runbook.topology, world.topology)
  if (differing.length > 0)
    throw new DrillRefused(
      `world ${world.name} was built with another topology: ${differing.map(({ name, seen, wanted }) => `${name} is ${seen}, ${loaded.name} needs ${wanted}`).join('; ')}. Take it down first, or run in another with --world NAME`,
    )
  const ledger = await readLedger(world)
  if (ledger.length > 0)
    throw new DrillRefused(
      `world ${world.name} still has faults (${ledger.map((entry) => `${entry.kind} of ${entry.target}`).join(', ')}): run ./firedrill heal --world ${world.name}`,
    )
  const views = byDataSet(world)
  const busy = new Set((await Promise.all(views.map((view) => loadedAreas(view)))).flat())
  if (busy.size > 0)
    throw new DrillRefused(
      `load of another drill runs in world ${world.name} (from ${[...busy].join(', ')}): wait for it, or end what a killed drill left with ./firedrill heal --world ${world.name}`,
    )
  const { entity } = workloads[loaded.runbook.load.workload]
  const prepared = new Map<string, Readers>()
  const look = async (view: RunningWorld): Promise<readonly string[]> => {
    const { home } = view.topology
    const seen = await viewWorld(view)
    const missing = missingForFresh(seen, home)
    if (missing.length > 0) return missing
    try {
      prepared.set(view.dataSet.name, await prepareReaders(holding(view, entity, seen.sizes.dormant), home))
      return []
    } catch (error) {
      return [`the stores do not say what they hold: ${messageOf(error)}`]
    }
  }
  const missing = await until(() => missingInEach(world, look), readyWithinMs, signal, note)
  if (missing.length > 0) throw new DrillRefused(`world ${world.name} is not healthy: ${missing.join('; ')}`)
  const lanes = views.map(async (view): Promise<BeforeLane> => {
    const record = currentEpoch(await viewControllers(view))
    const epoch = record === null ? null : { epoch: record.epoch, region: record.primary }
    return { readers: prepared.get(view.dataSet.name) as Readers, epoch }
  })
  return {
    lanes: await Promise.all(lanes),
    carried: await wanCarried(world),
    clock: await timesOfOneClock(world, await dormantOf(world)),
  }
}
