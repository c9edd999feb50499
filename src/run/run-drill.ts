// Runs one drill from steady state to report. Each stage is a file in stages/.
import { discardDrillFolder } from '#evidence/drill-folder.ts'
import { wasOverloaded } from '#judge/measure/record.ts'
import type { Operation } from '#schema/load/operation.ts'
import type { Evidence } from '#schema/record/evidence.ts'
import type { DrillOptions, DrillPlace, DrillResult } from './drill-options.ts'
import type { Run } from './drill-scope.ts'
import { sampleSurvivors } from './final-state/earlier-writes.ts'
import { DrillRefused } from './reset/preflight.ts'
import { mayBeDamaged } from './reset/repair-apps.ts'
import { assembleRecord } from './stages/assemble-record.ts'
import { conduct } from './stages/conduct.ts'
import { getReady } from './stages/get-ready.ts'
import { inspect, type Inspection, withoutLostHost } from './stages/inspect.ts'
import { openDrill } from './stages/open-drill.ts'
import { writeReport } from './stages/report.ts'
import { startObservers } from './stages/start-observers.ts'
import { describeInterruption } from './stages/under-load/stage.ts'

export type { DrillOptions, DrillPlace, DrillResult }

interface FinishedDrill extends DrillResult {
  /** A sample of the writes that the final read found. */
  readonly survivors: readonly Operation[]
  readonly needsRestart: boolean
  readonly wasOverloaded: boolean
  readonly evidence: Evidence
}

/**
 * @throws DrillRefused before any fault; later failures are in the journal
 * @throws EnvironmentError if the drill's folder cannot be written; the message lists any unhealed faults
 */
export async function runDrill(options: DrillOptions): Promise<FinishedDrill> {
  const readiness = await getReady(options)
  const scope = await openDrill(options, readiness)
  const { run } = scope
  await startObservers(scope)
  const inspection = await perform(run).catch((error: unknown) => abandon(run, error))
  const { shared, dataSets, evidence } = await assembleRecord(scope, readiness, inspection)
  const journal = await writeReport(run, shared, dataSets, readiness.porcupine)
  return {
    journal,
    folder: run.folder.path,
    survivors: sampleSurvivors({ ...shared, ...dataSets[0]! }),
    needsRestart: mayBeDamaged(journal, inspection.hasReconnected === true),
    wasOverloaded: wasOverloaded(shared),
    evidence,
  }
}

/** Runs the load and inspects the world afterwards, while the hosts are monitored. */
async function perform(run: Run): Promise<Inspection> {
  const [inspection, ofHosts] = await run.hosts.during(async () => {
    const outcome = await conduct(run)
    run.steps.baseline.refusal.throwIfAborted()
    const inspected = await inspect(run, outcome)
    let { evidence } = inspected
    for (const observed of run.observations) evidence = { ...evidence, ...(await observed.readAtEnd?.()) }
    return { ...inspected, evidence }
  })
  const result = { ...inspection, evidence: { ...inspection.evidence, ...ofHosts } }
  return run.hosts.signal.aborted ? withoutLostHost(result, run.hosts.signal.reason) : result
}

/** Ends a drill that will have no report. A refused drill leaves no folder. */
async function abandon({ live, folder, options }: Run, error: unknown): Promise<never> {
  await live.close(null, describeInterruption(error))
  if (error instanceof DrillRefused) {
    await folder.close()
    await discardDrillFolder(options.drillsFolder, folder.path)
  }
  throw error
}
