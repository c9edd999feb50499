// Stage 5: evaluates the objectives and checks, and returns the verdict with its evidence as a journal.
import { type Check, exitCodes, type Journal } from '#protocol/journal.ts'
import { checkZeroCount, countAmongAcks } from '#protocol/counts.ts'
import { allLeaves } from '#protocol/runbook-steps.ts'
import { verdictOf } from './evaluate-objective.ts'
import { noisyAreas } from '../incidents/breakdowns.ts'
import { acksBySide } from '../metrics/split-brain.ts'
import type { DrillMetrics } from '../uncertainty/uncertainty.ts'
import {
  checkCredentials,
  checkBackupRestored,
  checkEarlierData,
  checkFaultsStayedActive,
  checkLoadAsPlanned,
  checkNoDuplicateOperations,
  checkNoUnexplainedOutage,
  checkServiceRecovered,
  checkSteadyState,
  excuseHostLoss,
  missingChecks,
  recordedChecks,
} from './checks.ts'
import { consistencyObjectives, queueTables, workloadChecks } from './consistency.ts'
import { evaluateExpectations } from './expectations.ts'
import { findingsOf } from './findings.ts'
import { type AnalyzedMetrics, internalMetrics, journalMetrics, reportDetails } from './journal.ts'
import { objectiveResults } from './objectives.ts'
import { Reasons } from './reasons.ts'
import { regionReturn } from './region-return.ts'
import { sampleChecks } from './sample-checks.ts'
import { appRecovery } from './app-recovery.ts'
import { checkDataOnDisks } from './unsynced-data.ts'
import { checkEffectsObserved, checkObservedThroughout, checkOutageObserved, checkStableRecovery } from './watch.ts'

function checkNoSplitBrain({ context, split }: DrillMetrics): readonly Check[] {
  if (split === null) return []
  const sides = acksBySide(context).map(([name, own]) => `${own.length} acked writes only on ${name}`)
  const reason = `the primaries have diverged: ${sides.join(', ')}`
  if (sides.length > 0) return [{ name: 'no split brain', kind: 'safety', status: 'fail', reason }]
  const where = context.stack.hasEpochs ? 'in a superseded epoch' : 'by a superseded primary'
  return [checkZeroCount('no split brain', countAmongAcks(context, split.length), `writes acked ${where}`)]
}

function checksOf(metrics: AnalyzedMetrics): Check[] {
  const { context, incidents, losses, excuses } = metrics
  const { record, account, acks, thresholds } = context
  const healed = new Set(allLeaves(record.runbook).flatMap(({ step }) => step.heal ?? []))
  return [
    {
      name: 'load ran',
      kind: 'validity',
      status: account.operations.length > 0 ? 'pass' : 'unknown',
      reason: `${account.operations.length} operations, ${acks.length} acked writes`,
    },
    ...checkCredentials(record),
    ...checkOutageObserved(context),
    ...checkStableRecovery(context),
    ...checkEffectsObserved(context),
    ...checkObservedThroughout(context),
    checkLoadAsPlanned(account),
    checkNoDuplicateOperations(account),
    ...checkNoSplitBrain(metrics),
    ...checkBackupRestored(context),
    ...checkEarlierData(context),
    ...checkDataOnDisks(context),
    ...(context.stack.isAvailabilityOnly ? [] : workloadChecks(context)),
    ...(metrics.analysis.checks ?? []),
    checkFaultsStayedActive(record, healed),
    checkNoUnexplainedOutage(metrics),
    checkSteadyState(noisyAreas(context, incidents, excuses.starvation), thresholds),
    ...checkServiceRecovered(metrics),
    ...sampleChecks(metrics),
    ...(record.interruption === null
      ? []
      : [{ name: 'drill complete', kind: 'validity', status: 'unknown', reason: record.interruption } as const]),
    ...recordedChecks(record, losses),
    ...missingChecks(record),
  ]
}

export function reachVerdict(metrics: AnalyzedMetrics): Journal {
  const { record } = metrics.context
  const reasons = new Reasons()
  const recovery = appRecovery(metrics)
  const objectives = [
    ...recovery.objectives,
    ...objectiveResults(metrics),
    ...regionReturn(metrics),
    ...consistencyObjectives(metrics.context, metrics.staleReads),
    ...evaluateExpectations(metrics),
  ]
  const checks = excuseHostLoss(record, checksOf(metrics))
  const verdict = verdictOf(objectives, checks)
  return {
    schemaVersion: 1,
    verdict,
    exitCode: exitCodes[verdict],
    runbook: record.runbookName,
    seed: record.seed,
    world: record.world,
    dataSet: record.dataSet,
    objectives,
    findings: findingsOf(metrics, objectives),
    ...journalMetrics(metrics, reasons),
    tables: [
      ...recovery.tables,
      ...queueTables(metrics.context),
      ...(record.tables ?? []),
      ...(metrics.analysis.tables ?? []),
    ],
    ...internalMetrics(metrics.analysis.metrics, reasons),
    unknown: reasons.unknown,
    unverified: reasons.unverified,
    atLeast: reasons.atLeast,
    checks,
    ...reportDetails(metrics, reasons),
  }
}
