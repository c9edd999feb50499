// Checks one data set after the load has ended: verifies that the world has recovered and reads the stores.
import { checkWorldIsFresh, type WorldDifferences } from '#harness/measure/verdict/checks.ts'
import { describeStack, type FinalState, type FinalStateContext, readPrimaries, waitLimitMs } from '#harness/stack.ts'
import type { Check } from '#protocol/journal.ts'
import { waitUntil } from '#runtime/wait.ts'
import { dormantTargets } from '#world/deployment.ts'
import { listNonRunningContainers } from '#world/docker/world-containers.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { linkChanges, readLedger } from '#world/wan-calls.ts'
import type { Lane } from './awaited-events.ts'
import { expectsHomePrimary } from './home-again.ts'
import type { DataSetBaseline } from './preflight.ts'
import type { Note } from './progress.ts'
import type { StepRunner } from './steps.ts'

const recoveryTimeoutMs = 90_000

interface Inspection extends Pick<FinalStateContext, 'drill' | 'progress' | 'signal' | 'isInterrupted'> {
  readonly world: RunningWorld
  readonly steps: StepRunner
}

/** @throws Interrupted, or Error if the world is unreachable */
export async function inspectFinalState(lane: Lane & DataSetBaseline, context: Inspection): Promise<FinalState> {
  const { operations, events, clock } = lane.collector
  const fresh = await context.progress.step('Verify that the world has recovered', (note) =>
    checkFresh(lane, context, note),
  )
  const state = await lane.readFinalState({
    ...context,
    operations,
    events,
    failureOf: (error) => clock.failureOf(error),
  })
  return { ...state, checks: [...state.checks, fresh] }
}

/**
 * Checks that the world equals a fresh one: all containers run, the stack is healthy and no fault remains. If the drill
 * ended with a failback, the primary must also be in the home region.
 */
async function checkFresh(
  { dataSet, runbook }: Lane,
  { world, steps, signal }: Inspection,
  note: Note,
): Promise<Check> {
  const { topology } = dataSet
  const atHome = expectsHomePrimary(runbook, steps.takenFor(dataSet.name))
  let problems: Omit<WorldDifferences, 'hasSeveralPrimaries'> = { dead: [], state: [], left: [] }
  const poll = async (): Promise<readonly string[]> => {
    const [state, ledger, links, containers, dormant] = await Promise.all([
      dataSet.problems({ atHome }),
      readLedger(world),
      linkChanges(world),
      world.containers(),
      dormantTargets(world),
    ])
    const left = [
      ...ledger.map((entry) => `fault ${entry.id} is in the ledger`),
      ...links.map((change) => `link change ${change.id} is still active`),
    ]
    problems = { dead: listNonRunningContainers(topology, containers, dormant), state, left }
    return [...problems.dead, ...state, ...left]
  }
  const isHealed = steps.faults.every(({ healedNs, outside }) => outside || healedNs !== null)
  await waitUntil(poll, isHealed ? waitLimitMs(topology, 'resynced', recoveryTimeoutMs) : 0, signal, note)
  const hasSeveralPrimaries =
    problems.state.length > 0 &&
    describeStack(topology).hasPrimary &&
    ((await dataSet.writability?.())?.others ?? (await readPrimaries(dataSet)).length > 1)
  return checkWorldIsFresh({ ...problems, hasSeveralPrimaries }, steps.faults)
}
