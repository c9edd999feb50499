// Checks that the world is healthy and idle before a drill, and records the initial state of its stores.
import { faultOfWorld } from '#chaos/library.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { dataSetsOf, stackOfWorld, waitLimitMs } from '#extensions/registry.ts'
import type { Evidence } from '#schema/record/evidence.ts'
import { methodLeaves } from '#schema/runbook/runbook-steps.ts'
import type { LoadedRunbook } from '#plan/runbook/validate.ts'
import { messageOf, UserError } from '#util/errors.ts'
import { labelledConditions, waitUntil } from '#util/wait.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { requireHosts } from '#world/remote-hosts/host-status.ts'
import type { DataSet } from '#schema/topology/data-set.ts'
import type { FinalStateReader } from '#extensions/stack.ts'
import { dormantTargets } from '#world/registry.ts'
import { topologyDifferences } from '#schema/topology/topology-difference.ts'
import { loadedAreas } from '#observe/requests/load.ts'
import { compareClocks } from '#observe/machine/one-clock.ts'
import { firedrill } from '#world/host/checkout.ts'
import { nominalTarget } from '#plan/runbook/role-targets.ts'
import { remoteHostsOf } from '#schema/topology/hosts.ts'

/** The drill cannot start because the world is unhealthy, is busy or has a different topology. Exit code 3. */
export class DrillRefused extends UserError {
  override readonly name = 'DrillRefused'
}

/** The initial state of one data set. */
export interface DataSetBaseline {
  readonly dataSet: DataSet
  readonly epoch: DrillRecord['epochBefore']
  readonly readFinalState: FinalStateReader | undefined
}

interface DrillBaseline {
  readonly carried: WanTraffic
  readonly clocks: Evidence['clocks']
  readonly dataSets: readonly DataSetBaseline[]
}

interface WanTraffic {
  readonly bytes: number
  /** Start time of the WAN process. A restart resets the counters. */
  readonly sinceNs: string
}

const readyWithinMs = 120_000

export async function readWanTraffic(world: RunningWorld): Promise<WanTraffic> {
  const [{ links }, { sinceNs }] = await Promise.all([world.wan.linkCounters(), world.wan.readLinksState()])
  return { bytes: links.reduce((sum, link) => sum + link.bytes, 0), sinceNs }
}

/** @throws DrillRefused, EnvironmentError for an unusable remote host, or Interrupted */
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
  await requireHosts(world, signal)
  for (const host of methodLeaves(loaded.runbook).flatMap(({ step }) => step.exec?.['loses-host'] ?? []))
    if (!remoteHostsOf(world.topology).some(({ name }) => name === host))
      throw new DrillRefused(`${host} is not a remote host of world ${world.name}. Name another host in loses-host`)
  const ledger = await world.wan.readLedger()
  if (ledger.length > 0)
    throw new DrillRefused(
      `world ${world.name} still has faults (${ledger.map((entry) => `${entry.kind} of ${entry.target}`).join(', ')}): run ${firedrill} fault heal --world ${world.name}`,
    )
  const stack = stackOfWorld(world)
  const dataSets = dataSetsOf(world.topology)
  const busy = new Set(
    (await Promise.all(dataSets.map(({ controlPort }) => loadedAreas(world, undefined, controlPort)))).flat(),
  )
  if (busy.size > 0)
    throw new DrillRefused(
      `another drill is generating load in world ${world.name} (from ${[...busy].join(', ')}). Wait for it to finish or, if it was killed, run ${firedrill} fault heal --world ${world.name}`,
    )
  await stack.completeWorld?.(world, { signal, report: note })
  const readers = new Map<DataSet, DataSetBaseline['readFinalState']>()
  const check = async (dataSet: DataSet): Promise<readonly string[]> => {
    const missing = await stack.problems(world, dataSet, { atHome: true })
    if (missing.length > 0) return missing
    try {
      readers.set(dataSet, await stack.beginDrill?.(world, dataSet))
      return []
    } catch (error) {
      return [`cannot read the stores: ${messageOf(error)}`]
    }
  }
  const withinMs = waitLimitMs(world.topology, 'resynced', readyWithinMs)
  const missing = await waitUntil(() => labelledConditions(dataSets, check), withinMs, signal, note)
  if (missing.length > 0) throw new DrillRefused(`world ${world.name} is not healthy: ${missing.join('; ')}`)
  for (const { fault, skipped } of methodLeaves(loaded.runbook).map(({ step }) => step))
    if (fault && skipped === undefined)
      await faultOfWorld(world, fault.kind).prepare?.(world, nominalTarget(world.topology, fault))
  const baselines = dataSets.map(async (dataSet): Promise<DataSetBaseline> => {
    const current = (await stack.epoch?.(world, dataSet)) ?? null
    const epoch = current && { epoch: current.epoch, region: current.region }
    return { dataSet, epoch, readFinalState: readers.get(dataSet) }
  })
  return {
    dataSets: await Promise.all(baselines),
    carried: await readWanTraffic(world),
    clocks: await compareClocks(world, await dormantTargets(world)),
  }
}
