// The runbook had a key for each command's needs, instead of traits, and a step started only one service.
import type { Migration, StoredJson } from './migration.ts'
import { type FormerRecord, stepsIn } from './records.ts'

/** By the former key of the runbook, the traits that replace it. */
const traitsByKey: Readonly<Record<string, readonly string[]>> = {
  hasUnannouncedFaults: ['infersIncidents'],
  hasOpenMethod: ['hasUnplannedSteps', 'isPacedByPeople', 'preparesSilently'],
  hasRandomFaults: ['hasUnaimedFaults'],
  map: ['isPlannedFromTraffic', 'judgesRequestsUnderFault'],
  rateAfterHeal: ['hasLightLoad'],
  repairsServices: ['breaksServices'],
  toleratesBrokenConnections: ['hasLenientRecoveryLimit'],
}

const formerKeysOf = (runbook: StoredJson): readonly string[] =>
  Object.keys(traitsByKey).filter((key) => runbook[key] !== undefined)

const formerStarts = ({ method }: FormerRecord['runbook']) =>
  stepsIn(method).flatMap(({ start }) => (start?.service === undefined ? [] : start))

function migrateRunbook({ runbook }: FormerRecord): void {
  const traits = formerKeysOf(runbook).flatMap((key) => traitsByKey[key]!)
  runbook['traits'] = Object.fromEntries(traits.map((trait) => [trait, true]))
  if (runbook['map'] !== undefined) runbook['features'] = { map: runbook['map'] }
  if (runbook['rateAfterHeal'] !== undefined && runbook['calibration'] !== undefined)
    (runbook['calibration'] as StoredJson)['finalRate'] = runbook['rateAfterHeal']
  const knownDefects = runbook['knownDefects'] as Record<string, string[]> | undefined
  const ownCase = runbook['case'] as { name: string; accepts?: string[] } | undefined
  if (knownDefects !== undefined && ownCase !== undefined) ownCase.accepts = knownDefects[ownCase.name] ?? []
  for (const key of [...formerKeysOf(runbook), 'knownDefects']) delete runbook[key]

  for (const start of formerStarts(runbook)) {
    start.services = [start.service!]
    delete start.service
  }
}

export const recordPlan: Migration<FormerRecord> = {
  from: 3,
  recognizes: ({ runbook }) => formerKeysOf(runbook).length + formerStarts(runbook).length > 0,
  migrate(record) {
    for (const dataSet of [record, ...(record.otherDataSets ?? [])]) migrateRunbook(dataSet)
  },
}
