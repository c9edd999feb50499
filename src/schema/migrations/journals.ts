// Shared by the migrations of journals.
import type { Migration } from './migration.ts'

export interface FormerJournal {
  largestStoreBytes?: number
  tables?: object[]
  dataSets?: Record<string, FormerJournal>
  cases?: { journal?: FormerJournal }[]
}

/** The whole journal, and those of its cases and data sets. */
export function journalsIn<Stored extends object>(whole: Stored): readonly Stored[] {
  const { cases = [], dataSets = {} }: FormerJournal = whole
  const parts = [...Object.values(dataSets), ...cases.flatMap(({ journal }) => journal ?? [])] as Stored[]
  return [whole, ...parts.flatMap(journalsIn)]
}

/** A migration of each journal in a file of commit 3bbdf606. */
export function ofFirstJournals<Keys>(
  migrate: (journal: FormerJournal & Keys) => void,
): Migration<FormerJournal & Keys> {
  return {
    from: 1,
    recognizes: ({ largestStoreBytes }) => largestStoreBytes === undefined,
    migrate(whole) {
      for (const journal of journalsIn(whole)) migrate(journal)
    },
  }
}

/** Keeps results that the journal no longer has a key for. Every full report shows the journal's tables. */
export function addTable(journal: FormerJournal, title: string, rows: readonly (readonly [string, string])[]): void {
  if (rows.length === 0) return
  const note = 'The release that ran this drill reported these results.'
  journal.tables = [...(journal.tables ?? []), { title, note, columns: ['subject', 'result'], rows }]
}
