// Repairs the apps after the load, reads the final state, and heals the permanent faults.
import { lostRegionsOf } from '#chaos/affected-regions.ts'
import type { LoadOutcome } from '#extensions/observer.ts'
import type { Progress } from '#extensions/progress.ts'
import { messageOf } from '#util/errors.ts'
import { throwIfInterrupted } from '#util/wait.ts'
import { dataSetRecordsOf, unread } from './data-set-records.ts'
import type { Run } from '../drill-scope.ts'
import { compareResponses } from '../final-state/compare-responses.ts'
import { type InspectedState, inspectFinalState } from '../final-state/final-state.ts'
import { isStranded } from '../final-state/stranded.ts'
import { type Repair, repairApps } from '../reset/repair-apps.ts'
import { restartAffectedServices } from '../reset/restart-apps.ts'
import { returnLostRegions } from './under-load/fault-monitoring.ts'
import { describeInterruption } from './under-load/stage.ts'

export interface Inspection extends LoadOutcome, Pick<Repair, 'hasReconnected'> {
  /** One entry per data set. */
  readonly finalStates: readonly InspectedState[]
}

export async function inspect(run: Run, conducted: LoadOutcome): Promise<Inspection> {
  const context = { ...run.options, signal: run.signal }
  const { runbook } = run.options.loaded
  if (runbook.case?.isAtRest)
    return { ...conducted, finalStates: [], evidence: { ...conducted.evidence, ...(await returnLostRegions(run)) } }
  const observed = { faults: run.steps.faults, events: run.collector.events, evidence: conducted.evidence }
  const { restarts, ...repair } = await repairApps(context, runbook, observed)
  const outcome = await inspectDataSets(run, { ...conducted, evidence: { ...conducted.evidence, restarts } })
  const compared = await compareResponses(context, run.steps.faults)
  const evidence = { ...outcome.evidence, ...compared, ...(await returnLostRegions(run)) }
  const { operations } = run.collector.loads[0]
  const record = { ...run.header, ...dataSetRecordsOf(run, [], evidence)[0]!, operations }
  const later = isStranded(run) ? [] : await restartAffectedServices(context, record, repair)
  return { ...outcome, ...repair, evidence: { ...evidence, restarts: [...restarts, ...later] } }
}

async function inspectDataSets(run: Run, conducted: LoadOutcome): Promise<Inspection> {
  const { loads } = run.collector
  const { world, progress } = run.options
  const isInterrupted = conducted.interruptions.length > 0
  let finalStates: readonly InspectedState[] = []
  try {
    throwIfInterrupted(run.signal)
    finalStates = await Array.fromAsync(loads, (load, index) => {
      const labelled: Progress = { step: (title, work) => progress.step(`${title}: ${load.dataSet.name}`, work) }
      return inspectFinalState(load, {
        ...run,
        world,
        originNs: run.header.originNs,
        evidence: conducted.evidence,
        readFinalState: run.baselines[index]!.readFinalState,
        lostRegions: lostRegionsOf(world.topology, run.steps.faults),
        progress: loads.length === 1 ? progress : labelled,
      })
    })
    throwIfInterrupted(run.signal)
  } catch (error) {
    if (!isInterrupted) return { ...conducted, finalStates, interruptions: [describeInterruption(error)] }
  }
  return { ...conducted, finalStates }
}

/** Discards the state of the world and any incomplete final reads, which would look like damage after a host's loss. */
export function withoutLostHost(inspection: Inspection, reason: unknown): Inspection {
  const reasons = new Set([messageOf(reason), ...inspection.interruptions])
  const finalStates = inspection.finalStates.map(({ world: _world, ...state }) =>
    state.readFailures?.length === 0 ? state : unread,
  )
  return { ...inspection, finalStates, interruptions: [...reasons] }
}
