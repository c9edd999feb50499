// Collects the logs and assembles the record. Observes a fresh world if a rule needs one.
import { collectLogs } from '#evidence/collect-logs.ts'
import { describeEnvironment } from '#evidence/environment.ts'
import { redactCommand } from '#evidence/redaction.ts'
import type { DataSetRecord, SharedRecord } from '#judge/measure/record.ts'
import type { Evidence } from '#schema/record/evidence.ts'
import { targetName } from '#schema/topology/service.ts'
import { dataSetRecordsOf, stallsOf } from './data-set-records.ts'
import type { DrillScope } from '../drill-scope.ts'
import { readWanTraffic } from '../reset/preflight.ts'
import type { Readiness } from './get-ready.ts'
import type { Inspection } from './inspect.ts'

interface AssembledRecord {
  readonly shared: SharedRecord
  readonly dataSets: readonly DataSetRecord[]
  /** The evidence that all data sets share, without that of the fresh world. */
  readonly evidence: Evidence
}

export async function assembleRecord(
  scope: DrillScope,
  before: Readiness,
  outcome: Inspection,
): Promise<AssembledRecord> {
  const { run, world, collector, redact, originNs, originWallMs } = scope
  const { options, header, folder } = run
  const { atNs: endNs } = await collector.clock.now()
  const changesNs = run.steps.faults.flatMap(({ firstNs, healBeganNs }) => [firstNs, healBeganNs ?? firstNs])
  const [carried, environment, logs] = await Promise.all([
    readWanTraffic(world).catch(() => null),
    describeEnvironment(world, options.operator).catch(() => null),
    collectLogs({ world, redact, originNs, originWallMs, endNs, changesNs }),
  ])
  const hosts = collector.hostClocks.summarize(world)
  if (environment && hosts) environment.hosts = hosts
  // If the folder cannot be written, saving the results reports that.
  const replay = await options.stepProvider?.save(folder.path).catch(() => undefined)
  const shared: SharedRecord = {
    ...header,
    command: replay === undefined ? header.command : redactCommand(replay, redact),
    environment,
    endNs,
    stalls: stallsOf(run),
    // A WAN that was restarted counts from 0.
    wanBytes: carried?.sinceNs === before.carried.sinceNs ? carried.bytes - before.carried.bytes : null,
    interruption: outcome.interruptions.join('; ') || null,
    operations: collector.loads.flatMap(({ operations }) => operations),
    events: collector.events,
    samples: collector.samples,
    ...logs,
  }
  const restarts = [...before.restarts, ...(outcome.evidence.restarts ?? [])]
  const appExits = options.exits
    ?.take()
    .map((exit) => ({ container: targetName(exit), atMs: exit.wallMs - originWallMs }))
  const evidence = {
    ...outcome.evidence,
    clocks: before.clocks,
    restarts,
    appExits,
    stateAtRest: options.case?.stateAtRest,
  }
  const recordsOf = (added?: Evidence) =>
    dataSetRecordsOf(run, outcome.finalStates, { ...evidence, ...options.freshWorld?.evidence, ...added })
  await options.freshWorld?.observeIfNeeded({ ...shared, ...recordsOf()[0]! })
  const timeSpent = options.progress.takeTimeSpent?.().map((spent) => ({ ...spent, phase: redact(spent.phase) }))
  return { shared, dataSets: recordsOf({ timeSpent }), evidence }
}
