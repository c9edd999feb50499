// The stored formats, and the migrations of each in the order in which they apply.
import { journalAdvice } from './journal-1-advice.ts'
import { journalRemovedKeys } from './journal-1-removed-keys.ts'
import { journalState } from './journal-1-state.ts'
import type { Migration } from './migration.ts'
import { recordErrorLines } from './record-3-error-lines.ts'
import { recordPlan } from './record-3-plan.ts'
import { recordState } from './record-3-state.ts'
import { journalTopology, recordTopology } from './topology-traits.ts'

export type Format =
  | 'journal'
  | 'record'
  | 'manifest'
  | 'experiment'
  | 'saved-map'
  | 'command-fault'
  | 'run-entry'
  | 'visit'

export const migrations: Readonly<Record<Format, readonly Migration[]>> = {
  journal: [journalAdvice, journalState, journalTopology, journalRemovedKeys],
  record: [recordPlan, recordTopology, recordErrorLines, recordState],
  manifest: [],
  experiment: [],
  'saved-map': [],
  'command-fault': [],
  'run-entry': [],
  visit: [],
}

/** The version of a file that states none. */
export const impliedVersion = 1

/** The version that this release writes. Each migration that raises the version adds one. */
export function currentVersion(format: Format): number {
  const versions = migrations[format].map((migration) => migration.from + (migration.recognizes ? 0 : 1))
  return Math.max(impliedVersion, ...versions)
}

/** Adds the version to a file of a format whose first version had none, once there is a second. */
export function withVersion<Content extends object>(format: Format, content: Content): Content {
  const schemaVersion = currentVersion(format)
  return schemaVersion === impliedVersion ? content : { schemaVersion, ...content }
}
