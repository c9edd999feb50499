// Presents the state of an app after a failover or a restore.
import { presentationOf } from '#extensions/registry.ts'
import type { Journal } from '#schema/journal/journal.ts'
import type { RuleStatus } from '#schema/journal/rules.ts'
import type { PartState } from '#schema/journal/state.ts'
import { type ReportTable, toSentence } from './content.ts'

const statuses: Readonly<Record<PartState, RuleStatus>> = {
  lost: 'fail',
  unverified: 'unknown',
  accepted: 'not-applicable',
  verified: 'pass',
}

export function stateTable({ state }: Journal): ReportTable {
  return {
    title: "The app's state",
    note: 'Files outside the volumes appear only if a page or a write may need them.',
    columns: ['part', 'state', 'evidence', 'kind', 'transfer'],
    rows: (state?.rows ?? []).map((row) => [
      row.location,
      { status: statuses[row.state], text: row.state },
      toSentence(row.evidence) + (row.reason === undefined ? '' : ` Accepted because: ${row.reason}`),
      row.kind,
      row.transfer,
    ]),
  }
}

export function brokenPagesTable({ state }: Journal): ReportTable {
  return {
    title: 'Pages that no longer work',
    note: 'Each of them worked before the fault, and was also requested with a new login if the workload has one.',
    columns: ['page', 'after', 'symptom'],
    rows: (state?.brokenPages ?? []).map(({ name, command = 'fault', symptom }) => [
      name,
      `the ${command}`,
      `It ${symptom}`,
    ]),
  }
}

/** Whether the database has every lost write, so that only another store lacks them. */
export function isLostElsewhere({ rpo }: Journal): boolean {
  const [loss] = Object.values(rpo)
  return loss?.incomplete !== undefined && loss.incomplete.count === loss.lostCount
}

/** The label of a rule in a summary. A rule about the app's state is labeled with what it checks, such as `pages`. */
export function labelOfRule(journal: Journal, id: string): string {
  const { metric, label = id } = presentationOf({ id })
  return metric === 'data-loss' && journal.state?.takeover !== undefined && !isLostElsewhere(journal)
    ? 'database'
    : label
}
