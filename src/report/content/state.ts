// Presents the state of an app after a failover or a restore.
import type { Journal } from '#schema/journal/journal.ts'
import type { StateRow } from '#schema/journal/state.ts'
import { formatCount } from '#schema/values.ts'
import type { ReportTable } from './content.ts'

const verdicts: Readonly<Record<StateRow['status'], string>> = {
  verified: 'Yes',
  needed: 'No',
  'not-tested': 'Not tested',
}

export function stateTable({ state, topology }: Journal): ReportTable {
  const { rows = [], comparedPages = 0 } = state ?? {}
  const transfer = topology.secondRegion ? 'how it reaches the second region' : 'how it reaches its successor'
  return {
    title: "The app's state",
    note: `firedrill compared ${formatCount(comparedPages, 'page')}, and the files that existed shortly before the fault. "Not tested" does not mean safe. Logs and cached files are omitted.`,
    columns: ['state', 'where it lives', transfer, 'verified', 'lost'],
    rows: rows.map((row) => [
      row.name,
      row.place === undefined ? row.location : `${row.location}, ${row.place}`,
      row.transfer,
      `${verdicts[row.status]}: ${row.evidence}`,
      row.loss,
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

/** The label of a rule in a summary. A rule about the app's state is labeled with what it checks, such as `files`. */
export function labelOfRule({ state, rules }: Journal, id: string): string {
  if (id === 'rpo' && state?.takeover !== undefined) return 'database'
  if (id === 'generated-keys') return 'keys'
  if (id !== 'pages-survive') return id
  const hasPassed = rules.some((rule) => rule.id === id && rule.status === 'pass')
  const { needed = [], verified = [] } = Object.groupBy(state?.rows ?? [], ({ status }) => status)
  return (hasPassed ? verified : needed).some(({ place }) => place !== undefined) ? 'files' : 'pages'
}
