// What a drill looks at once its load has ended, for one data set: whether the world is as a fresh one, and what its stores hold.
import { holding } from '#measure/final-reads/entity.ts'
import { workloads } from '#measure/workloads/workloads.ts'
import type { Check } from '#protocol/journal.ts'
import type { Runbook } from '#protocol/runbook.ts'
import { givenUpBelow } from '#measure/causes.ts'
import { equalsFresh, type Lacking } from '#measure/checks.ts'
import { everyStoreRead, FinalStores } from '#measure/final-reads/final-reads.ts'
import type { FinalReads, StoreAgreement } from '#measure/record/record.ts'
import { until } from '#runtime/wait.ts'
import { notRunning } from '#world/docker/world-containers.ts'
import type { RunningWorld, Target } from '#world/running-world.ts'
import { currentPrimary, missingForFresh, missingForHealthy, type WorldView } from '#world/view/conditions.ts'
import { isAmong } from '#world/view/sizes.ts'
import { viewWorld } from '#world/view/view-world.ts'
import { linkChanges, readLedger } from '#world/view/wan-calls.ts'
import type { BeforeLane } from './before.ts'
import type { Collector } from './collector.ts'
import { isHomeExpected } from './home-again.ts'
import type { Progress } from './progress.ts'
import type { Steps } from './steps.ts'

const wholeWithinMs = 90_000
const storesWithinMs = 30_000
const storesSettleWithinMs = 10_000

export interface LookedAt {
  readonly world: RunningWorld
  readonly runbook: Runbook
  readonly drill: string
  readonly collector: Collector
  readonly steps: Pick<Steps, 'faults' | 'taken'>
  readonly before: BeforeLane
  readonly progress: Progress
  readonly signal: AbortSignal
  /** Whether the drill ended early. */
  readonly isInterrupted: boolean
}

export interface Afterwards {
  readonly finalReads: FinalReads
  readonly agreement: readonly StoreAgreement[]
  readonly checks: readonly Check[]
  /** What was stopped on purpose by then, and so not read. */
  readonly dormant: readonly Target[]
}

/** @throws Interrupted, and Error if the world can't be looked at any more */
export async function lookAfterwards(lane: LookedAt): Promise<Afterwards> {
  const { progress, isInterrupted } = lane
  const fresh = await progress.step('World as a fresh one', (note) => checkFresh(lane, note))
  const view = await viewWorld(lane.world)
  await using stores = await finalStores(lane, view)
  const finalReads = await progress.step('Final reads', (note) => stores.read(note))
  const agreement = await progress.step('Stores of all regions compared', (note) => stores.compare(note))
  const checks = [everyStoreRead(stores.problems, isInterrupted), fresh]
  return { finalReads, agreement, checks, dormant: view.sizes.dormant }
}

async function finalStores(
  { drill, collector, signal, before, runbook, world }: LookedAt,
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
    world: holding(world, entity, view.sizes.dormant),
    drill,
    primary: currentPrimary(view),
    live: world.dataSet.replicas.filter(
      (site) =>
        facts.some((each) => each.site === site && each.state === 'running') &&
        !isAmong(view.sizes.dormant, { site, service: 'postgres' }),
    ),
    finalRead,
    readers: before.readers,
    givenUpBelow: givenUpBelow(collector),
    ackedIds: [...acked],
    withinMs: storesWithinMs,
    settleWithinMs: storesSettleWithinMs,
    signal,
    failureOf: (error) => collector.clock.failureOf(error),
  })
}

/** Invariant 6: roles as designed (if the drill ended with a failback), every container running, every replica streaming, no fault left, the ledger empty. */
async function checkFresh({ world, runbook, steps, signal }: LookedAt, note: (text: string) => void): Promise<Check> {
  const isHome = isHomeExpected(runbook, steps.taken)
  let seen: Lacking = { dead: [], state: [], left: [] }
  const look = async (): Promise<readonly string[]> => {
    const [view, ledger, links, containers] = await Promise.all([
      viewWorld(world),
      readLedger(world),
      linkChanges(world),
      world.containers(),
    ])
    seen = {
      dead: notRunning(world.topology, containers, view.sizes.dormant),
      state: isHome ? missingForFresh(view, runbook.topology.home) : missingForHealthy(view),
      left: [
        ...ledger.map((entry) => `fault ${entry.id} is in the ledger`),
        ...links.map((change) => `link change ${change.id} is in force`),
      ],
    }
    return [...seen.dead, ...seen.state, ...seen.left]
  }
  const isHealed = steps.faults.every(({ healedNs, outside }) => outside || healedNs !== null)
  await until(look, isHealed ? wholeWithinMs : 0, signal, note)
  return equalsFresh(seen, steps.faults)
}
