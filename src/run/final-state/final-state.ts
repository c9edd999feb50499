// Inspects one data set after the load has ended: waits for the world to recover, and reads the stores.
import { describeStack, stackOfWorld, waitLimitMs } from '#extensions/registry.ts'
import type { FinalState, FinalStateContext, FinalStateReader } from '#extensions/stack.ts'
import type { Evidence, WorldDifferences } from '#schema/record/evidence.ts'
import { isSharedWorkload } from '#schema/load/workload.ts'
import { waitUntil } from '#util/wait.ts'
import { dormantTargets, findService, listServices } from '#world/registry.ts'
import { listNonRunningContainers } from '#world/docker/world-containers.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { Collector } from '#observe/collector.ts'
import type { DataSetLoad } from '#observe/requests/data-set-load.ts'
import type { Note } from '#extensions/progress.ts'
import { withFaultFacts } from '#evidence/stack-facts.ts'
import { worldRecovered } from '#judge/rules/liveness.ts'
import { tryWorkload } from '../reset/restart-apps.ts'
import type { StepRunner } from '../steps/steps.ts'
import { hasSeveralWriters, readPrimaries } from '../steps/primaries.ts'
import { readFinalDeliveries } from './final-deliveries.ts'
import { readFinalTables } from './final-tables.ts'
import { readFinalValues } from './final-values.ts'
import { expectsHomePrimary } from './home-again.ts'
import { monitorExitedMembers, monitorRivalPrimaries, timeSpentOnResyncMs } from './recovery-wait.ts'
import { isStranded } from './stranded.ts'
import { readKeysBack } from './final-keys.ts'

const recoveryTimeoutMs = 90_000
const minAgreementMs = 30_000

interface Inspection extends Pick<FinalStateContext, 'drill' | 'progress' | 'signal' | 'lostRegions'> {
  readonly collector: Collector
  readonly readFinalState: FinalStateReader | undefined
  readonly world: RunningWorld
  readonly steps: StepRunner
  readonly originNs: bigint
  readonly evidence: Evidence
}

export interface InspectedState extends Omit<FinalState, 'readFailures'>, Pick<Evidence, 'readFailures' | 'world'> {}

/** @throws Interrupted, or Error if the world is unreachable */
export async function inspectFinalState(load: DataSetLoad, context: Inspection): Promise<InspectedState> {
  if (load.runbook.load.workload !== 'queue') return inspectStores(load, context)
  const { topology } = load.dataSet
  const region = topology.regions.find((name) => !context.lostRegions.includes(name))
  const source = { ...context, clock: context.collector.clock, client: `client.${region}` }
  const deliveries = await context.progress.step('Wait for the backlog to drain', () =>
    readFinalDeliveries(source, load.operations, waitLimitMs(topology, 'resynced', recoveryTimeoutMs)),
  )
  const { finalReads, ...state } = await inspectStores(load, context)
  // If the backlog may not have drained, discard the keys that were read. A message that is still queued could be
  // missing from them, and would count as lost.
  const primary = deliveries.doubt === null ? finalReads.primary : null
  return { ...state, finalReads: { ...finalReads, primary, deliveries } }
}

async function inspectWorld(load: DataSetLoad, context: Inspection): Promise<WorldDifferences | undefined> {
  if (load.runbook.omittedRules?.[worldRecovered.id] !== undefined) return undefined
  const subject = load.dataSet.topology.hasNoContainers ? 'system' : 'world'
  return context.progress.step(`Verify that the ${subject} has recovered`, (note) =>
    context.lostRegions.length > 0 ? inspectSurvivors(load, context) : awaitFreshWorld(load, context, note),
  )
}

async function inspectStores(load: DataSetLoad, context: Inspection): Promise<InspectedState> {
  const { dataSet, operations, markers = [] } = load
  const { collector } = context
  const world = await inspectWorld(load, context)
  if (describeStack(dataSet.topology).isAvailabilityOnly) return { finalReads: { primary: null, derived: {} }, world }
  const shared = await readSharedKeys(load, context, world)
  const reading: Omit<FinalStateContext, 'readKeys'> = {
    ...context,
    operations: shared === null ? [...markers, ...operations] : markers,
    events: collector.eventsOf(dataSet),
    failureOf: (error) => collector.clock.failureOf(error),
  }
  const readKeys = () => readKeysBack(context.world, dataSet, reading)
  const state = await (context.readFinalState?.({ ...reading, readKeys }) ?? readKeys())
  if (context.world.topology.hasTables) {
    const faults = context.steps.faults.map((fault) => withFaultFacts(dataSet.topology, fault))
    return { ...(await readFinalTables(load, { ...context, faults }, state)), world }
  }
  if (shared === null) return { ...state, world }
  const unread = shared.errors.map((reason) => ({ reason, isSystemAtFault: false }))
  const readFailures = [...state.readFailures, ...unread]
  return { ...state, finalReads: { ...state.finalReads, replicas: shared.replicas }, readFailures, world }
}

function lostServices({ world, lostRegions }: Inspection) {
  return listServices(world.topology).filter(({ site }) => lostRegions.some((region) => region === site))
}

/**
 * Checks only the surviving containers and their roles, because a stack without one of its regions is never healthy.
 */
async function inspectSurvivors({ dataSet }: DataSetLoad, context: Inspection): Promise<WorldDifferences> {
  const { world } = context
  const stopped = [...(await dormantTargets(world)), ...lostServices(context)]
  const dead = listNonRunningContainers(dataSet.topology, await world.containers(), stopped)
  const hasSeveralPrimaries =
    describeStack(dataSet.topology).hasPrimary && (await readPrimaries(world, dataSet)).length > 1
  const state = hasSeveralPrimaries ? ['several surviving members claim to be primary'] : []
  return { dead, state, left: [], hasSeveralPrimaries, isOfSurvivors: true }
}

async function readSharedKeys(
  { runbook, dataSet, operations }: DataSetLoad,
  context: Inspection,
  { dead = [], state = [], left = [] }: Partial<WorldDifferences> = {},
) {
  const { workload } = runbook.load
  if (!isSharedWorkload(workload)) return null
  const keys = new Set(operations.flatMap(({ kind, key }) => (kind === 'write' ? key : [])))
  // If the world has not recovered, the stack's time limit has already been spent waiting for that, so wait only
  // briefly for the replicas to agree.
  const hasRecovered = dead.length + state.length + left.length === 0
  const withinMs = hasRecovered ? waitLimitMs(dataSet.topology, 'resynced', minAgreementMs) : minAgreementMs
  const dormant: string[] = (await dormantTargets(context.world)).flatMap((target) =>
    findService(dataSet.topology, target)?.isDormant ? target.service : (target.site ?? []),
  )
  dormant.push(...context.lostRegions, ...lostServices(context).map(({ service }) => service))
  const source = { ...context, workload, dormant, port: dataSet.controlPort }
  return context.progress.step('Read every replica', (note) => readFinalValues(source, [...keys], withinMs, note))
}

/**
 * Waits until the world equals a fresh one: all containers run, the stack is healthy and no fault remains. If the drill
 * ended with a failback, the primary must also be in the home region.
 */
async function awaitFreshWorld(
  { dataSet, runbook }: DataSetLoad,
  { world, collector, steps, signal }: Inspection,
  note: Note,
): Promise<WorldDifferences> {
  const { topology } = dataSet
  const atHome = expectsHomePrimary(runbook, steps.takenFor(dataSet.name))
  let problems: Omit<WorldDifferences, 'hasSeveralPrimaries'> = { dead: [], state: [], left: [] }
  const poll = async (): Promise<readonly string[]> => {
    const [state, ledger, links, containers, dormant] = await Promise.all([
      stackOfWorld(world).problems(world, dataSet, { atHome }),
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
  const limitMs = waitLimitMs(topology, 'resynced', recoveryTimeoutMs)
  const mayRecover = isHealed && !isStranded({ collector, steps })
  const withinMs = mayRecover ? limitMs - timeSpentOnResyncMs(runbook, steps) : 0
  const hasRivals = monitorRivalPrimaries(world, dataSet)
  const haveExited = monitorExitedMembers(world, dataSet)
  // An app whose workload still fails has already been restarted and waited for, so a further wait is useless.
  const isBeyondRepair = async () => runbook.traits?.breaksServices === true && (await tryWorkload(world)).length > 0
  const isHopeless = async () => (await hasRivals()) || (await haveExited()) || isBeyondRepair()
  await waitUntil(poll, withinMs, signal, note, undefined, isHopeless)
  const hasSeveralPrimaries = problems.state.length > 0 && (await hasSeveralWriters(world, dataSet))
  return { ...problems, hasSeveralPrimaries }
}
