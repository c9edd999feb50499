// Checks one data set after the load has ended: verifies that the world has recovered and reads the stores.
import { checkAllStoresRead, checkWorldIsFresh, type WorldDifferences } from '#harness/measure/verdict/checks.ts'
import { describeStack, stackOf, waitLimitMs } from '#harness/registry.ts'
import type { FinalState, FinalStateContext, FinalStateReader } from '#harness/stack.ts'
import type { Check } from '#protocol/journal.ts'
import { isSharedWorkload } from '#protocol/workload.ts'
import { waitUntil } from '#runtime/wait.ts'
import { dormantTargets, findService, listServices } from '#world/registry.ts'
import { listNonRunningContainers } from '#world/docker/world-containers.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { Collector } from './collector.ts'
import type { DataSetLoad } from './data-set-load.ts'
import { readFinalDeliveries } from './final-deliveries.ts'
import { readFinalValues } from './final-values.ts'
import { expectsHomePrimary } from './home-again.ts'
import { watchRivalPrimaries } from './recovery-wait.ts'
import type { Note } from './progress.ts'
import type { StepRunner } from './steps.ts'
import { hasSeveralWriters, readPrimaries } from './primaries.ts'
import { readKeysBack } from './final-keys.ts'

const recoveryTimeoutMs = 90_000
const minAgreementMs = 30_000

interface Inspection extends Pick<
  FinalStateContext,
  'drill' | 'progress' | 'signal' | 'isInterrupted' | 'lostRegions'
> {
  readonly collector: Collector
  readonly readFinalState: FinalStateReader | undefined
  readonly world: RunningWorld
  readonly steps: StepRunner
}

/** @throws Interrupted, or Error if the world is unreachable */
export async function inspectFinalState(load: DataSetLoad, context: Inspection): Promise<FinalState> {
  if (load.runbook.load.workload !== 'queue') return inspectStores(load, context)
  const { topology } = load.dataSet
  const region = topology.regions.find((name) => !context.lostRegions.includes(name))
  const source = { ...context, clock: context.collector.clock, client: `client.${region}` }
  const deliveries = await context.progress.step('Wait for the backlog to drain', () =>
    readFinalDeliveries(source, load.operations, waitLimitMs(topology, 'resynced', recoveryTimeoutMs)),
  )
  const { finalReads, ...state } = await inspectStores(load, context)
  // A command's read may not find a message that is still in the backlog.
  const primary = deliveries.doubt === null ? finalReads.primary : null
  return { ...state, finalReads: { ...finalReads, primary, deliveries } }
}

async function inspectStores(load: DataSetLoad, context: Inspection): Promise<FinalState> {
  const { dataSet, operations, markers = [] } = load
  const { collector } = context
  const subject = dataSet.topology.external ? 'system' : 'world'
  const fresh = await context.progress.step(`Verify that the ${subject} has recovered`, (note) =>
    context.lostRegions.length > 0 ? checkSurvivors(load, context) : checkFresh(load, context, note),
  )
  if (describeStack(dataSet.topology).isAvailabilityOnly)
    return { finalReads: { primary: null, derived: {} }, checks: [fresh] }
  const shared = await readSharedKeys(load, context, fresh)
  const reading: Omit<FinalStateContext, 'readKeys'> = {
    ...context,
    operations: shared === null ? [...markers, ...operations] : markers,
    events: collector.eventsOf(dataSet),
    failureOf: (error) => collector.clock.failureOf(error),
  }
  const readKeys = () => readKeysBack(context.world, dataSet, reading)
  const state = await (context.readFinalState?.({ ...reading, readKeys }) ?? readKeys())
  if (shared === null) return { ...state, checks: [...state.checks, fresh] }
  const failures = shared.errors.map((reason) => ({ reason, isExcused: true }))
  const own = checkAllStoresRead(failures, context.isInterrupted)
  const read = state.checks.find(({ name, status }) => name === own.name && status !== 'pass') ?? own
  const checks = [read, ...state.checks.filter(({ name }) => name !== own.name), fresh]
  return { ...state, finalReads: { ...state.finalReads, replicas: shared.replicas }, checks }
}

function lostServices({ world, lostRegions }: Inspection) {
  return listServices(world.topology).filter(({ site }) => lostRegions.some((region) => region === site))
}

/** A stack without one of its regions is never healthy, so only the surviving containers and their roles are checked. */
async function checkSurvivors({ dataSet }: DataSetLoad, context: Inspection): Promise<Check> {
  const { world, steps } = context
  const stopped = [...(await dormantTargets(world)), ...lostServices(context)]
  const dead = listNonRunningContainers(dataSet.topology, await world.containers(), stopped)
  const hasSeveralPrimaries =
    describeStack(dataSet.topology).hasPrimary && (await readPrimaries(world, dataSet)).length > 1
  const state = hasSeveralPrimaries ? ['several surviving members claim to be primary'] : []
  const check = checkWorldIsFresh({ dead, state, left: [], hasSeveralPrimaries }, steps.faults)
  return check.status === 'pass' ? { ...check, reason: 'all containers of the surviving regions are running' } : check
}

async function readSharedKeys({ runbook, dataSet, operations }: DataSetLoad, context: Inspection, fresh: Check) {
  const { workload } = runbook.load
  if (!isSharedWorkload(workload)) return null
  const keys = new Set(operations.flatMap(({ kind, key }) => (kind === 'write' ? key : [])))
  // A world that has not recovered has already used up the stack's time limit.
  const withinMs = fresh.status === 'pass' ? waitLimitMs(dataSet.topology, 'resynced', minAgreementMs) : minAgreementMs
  const dormant: string[] = (await dormantTargets(context.world)).flatMap((target) =>
    findService(dataSet.topology, target)?.isDormant ? target.service : (target.site ?? []),
  )
  dormant.push(...context.lostRegions, ...lostServices(context).map(({ service }) => service))
  const source = { ...context, workload, dormant, port: dataSet.controlPort }
  return context.progress.step('Read every replica', (note) => readFinalValues(source, [...keys], withinMs, note))
}

/**
 * Checks that the world equals a fresh one: all containers run, the stack is healthy and no fault remains. If the drill
 * ended with a failback, the primary must also be in the home region.
 */
async function checkFresh(
  { dataSet, runbook }: DataSetLoad,
  { world, steps, signal }: Inspection,
  note: Note,
): Promise<Check> {
  const { topology } = dataSet
  const atHome = expectsHomePrimary(runbook, steps.takenFor(dataSet.name))
  let problems: Omit<WorldDifferences, 'hasSeveralPrimaries'> = { dead: [], state: [], left: [] }
  const poll = async (): Promise<readonly string[]> => {
    const [state, ledger, links, containers, dormant] = await Promise.all([
      stackOf(topology).problems(world, dataSet, { atHome }),
      world.wan.readLedger(),
      world.wan.linkChanges(),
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
  const withinMs = isHealed ? waitLimitMs(topology, 'resynced', recoveryTimeoutMs) : 0
  await waitUntil(poll, withinMs, signal, note, undefined, watchRivalPrimaries(world, dataSet))
  const hasSeveralPrimaries = problems.state.length > 0 && (await hasSeveralWriters(world, dataSet))
  const check = checkWorldIsFresh({ ...problems, hasSeveralPrimaries }, steps.faults)
  const reason = 'a test request succeeded and no faults remain; the replicas were not inspected'
  return topology.external && check.status === 'pass' ? { ...check, reason } : check
}
