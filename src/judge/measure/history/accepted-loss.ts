// The writes that a killed server lost through its own settings, if the topology accepts that (contributing/measuring.md#accepted-losses).
import type { FaultRecord } from '#schema/journal/journal.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import type { DrillRecord } from '../record.ts'
import type { WorkloadResult } from '../workloads/workloads.ts'
import type { AckedWrite } from './operations.ts'

/** An app must keep no acknowledged write only in an optional store, whatever its settings. */
export function canLoseWrites({ crash, store }: FaultRecord): boolean {
  return crash !== undefined && crash.lossySettings.length > 0 && !store?.isOptional
}

export function findAcceptedCrashes({ faults, runbook }: DrillRecord): readonly FaultRecord[] {
  const { acceptedLosses = [] } = runbook.topology
  return faults.filter((fault) => canLoseWrites(fault) && acceptedLosses.includes(fault.targets[0]!.service))
}

/**
 * The writes that the server had received before it was killed, and that are missing or lack their effect or their rows. Its settings
 * cannot explain a later one, which the app acknowledged while the server was down.
 */
export function findLostInCrash(
  { originNs }: DrillRecord,
  { lost, effects, tables }: WorkloadResult,
  fault: FaultRecord,
): readonly AckedWrite[] {
  const undone = effects?.waits.flatMap(({ write, isMissing }) => (isMissing ? write : [])) ?? []
  // A cache holds no jobs, and a worker that has stopped leaves all later ones undone too.
  const mayHaveLostJobs = !fault.crash?.isCache && effects?.outstanding === 0
  const isOwn = (store: string): boolean => store === fault.targets[0]!.service
  const partial = tables?.partial.flatMap(({ writes, stores }) => (stores.every(isOwn) ? writes : [])) ?? []
  const missing = new Set([...(lost ?? []), ...partial, ...(mayHaveLostJobs ? undone : [])])
  return [...missing].filter(({ sentMs }) => sentMs < sinceMs(originNs, fault.lastNs))
}
