// Checks one data set after the load has ended: verifies that the world has recovered and reads the stores.
import { storesForEntity } from '#measure/final-reads/entity.ts'
import { workloads } from '#measure/workloads/workloads.ts'
import type { Check } from '#protocol/journal.ts'
import type { Runbook } from '#protocol/runbook.ts'
import { lastAcceptedLossEpoch } from '#measure/causes.ts'
import { checkWorldIsFresh, type WorldDifferences } from '#measure/checks.ts'
import { checkAllStoresRead, FinalStores } from '#measure/final-reads/final-reads.ts'
import type { FinalReads, StoreAgreement } from '#measure/record/record.ts'
import { waitUntil } from '#runtime/wait.ts'
import { listNonRunningContainers } from '#world/docker/world-containers.ts'
import type { RunningWorld, Target } from '#world/running-world.ts'
import {
  currentPrimary,
  unmetFreshWorldConditions,
  unmetHealthConditions,
  type WorldView,
} from '#world/view/conditions.ts'
import { includesTarget } from '#world/view/sizes.ts'
import { readWorldView } from '#world/view/view-world.ts'
import { linkChanges, readLedger } from '#world/view/wan-calls.ts'
import type { LaneBaseline } from './preflight.ts'
import type { Collector } from './collector.ts'
import { expectsHomePrimary } from './home-again.ts'
import type { Progress } from './progress.ts'
import type { StepRunner } from './steps.ts'

const recoveryTimeoutMs = 90_000
const storesWithinMs = 30_000
const storesSettleWithinMs = 10_000

export interface FinalStateContext {
  readonly world: RunningWorld
  readonly runbook: Runbook
  readonly drill: string
  readonly collector: Collector
  readonly steps: Pick<StepRunner, 'faults' | 'taken'>
  readonly before: LaneBaseline
  readonly progress: Progress
  readonly signal: AbortSignal
  /** Whether the drill ended early. */
  readonly isInterrupted: boolean
}

export interface FinalState {
  readonly finalReads: FinalReads
  readonly agreement: readonly StoreAgreement[]
  readonly checks: readonly Check[]
  /** Containers that the provisioner had stopped. They were not read. */
  readonly dormant: readonly Target[]
}

/** @throws Interrupted, or Error if the world is unreachable */
export async function inspectFinalState(lane: FinalStateContext): Promise<FinalState> {
  const { progress, isInterrupted } = lane
  const fresh = await progress.step('Verify that the world has recovered', (note) => checkFresh(lane, note))
  const view = await readWorldView(lane.world)
  await using stores = await finalStores(lane, view)
  const finalReads = await progress.step('Final reads', (note) => stores.read(note))
  const agreement = await progress.step('Compare the stores of all regions', (note) => stores.compare(note))
  const checks = [checkAllStoresRead(stores.problems, isInterrupted), fresh]
  return { finalReads, agreement, checks, dormant: view.sizes.dormant }
}

async function finalStores(
  { drill, collector, signal, before, runbook, world }: FinalStateContext,
  view: WorldView,
): Promise<FinalStores> {
  const facts = await world.containers()
  const acked = new Set(
    collector.operations.flatMap((each) =>
      each.kind === 'write' && each.outcome === 'ok' && each.orderId !== null ? [each.orderId] : [],
    ),
  )
  const { entity, finalRead } = workloads[runbook.load.workload]
  return new FinalStores({
    world: storesForEntity(world, entity, view.sizes.dormant),
    drill,
    primary: currentPrimary(view),
    live: world.dataSet.replicas.filter(
      (site) =>
        facts.some((each) => each.site === site && each.state === 'running') &&
        !includesTarget(view.sizes.dormant, { site, service: 'postgres' }),
    ),
    finalRead,
    readers: before.readers,
    acceptedLossEpoch: lastAcceptedLossEpoch(collector),
    ackedIds: [...acked],
    withinMs: storesWithinMs,
    settleWithinMs: storesSettleWithinMs,
    signal,
    failureOf: (error) => collector.clock.failureOf(error),
  })
}

/**
 * Checks that the world equals a fresh one: all containers run, all replicas stream and no fault remains. If the drill
 * ended with a failback, the primary must also be in the home region.
 */
async function checkFresh(
  { world, runbook, steps, signal }: FinalStateContext,
  note: (text: string) => void,
): Promise<Check> {
  const isHome = expectsHomePrimary(runbook, steps.taken)
  let problems: WorldDifferences = { dead: [], state: [], left: [] }
  const poll = async (): Promise<readonly string[]> => {
    const [view, ledger, links, containers] = await Promise.all([
      readWorldView(world),
      readLedger(world),
      linkChanges(world),
      world.containers(),
    ])
    problems = {
      dead: listNonRunningContainers(world.topology, containers, view.sizes.dormant),
      state: isHome ? unmetFreshWorldConditions(view, runbook.topology.home) : unmetHealthConditions(view),
      left: [
        ...ledger.map((entry) => `fault ${entry.id} is in the ledger`),
        ...links.map((change) => `link change ${change.id} is still active`),
      ],
    }
    return [...problems.dead, ...problems.state, ...problems.left]
  }
  const isHealed = steps.faults.every(({ healedNs, outside }) => outside || healedNs !== null)
  await waitUntil(poll, isHealed ? recoveryTimeoutMs : 0, signal, note)
  return checkWorldIsFresh(problems, steps.faults)
}
