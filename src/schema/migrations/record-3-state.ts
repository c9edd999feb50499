// The record had the results of comparing an app's pages and files, but not the observations that rules now judge.
import type { Migration } from './migration.ts'
import { addGap, type FormerRecord } from './records.ts'

interface Comparison {
  hasLogin: boolean
  pages: object[]
  items: { kind: string; files?: object }[]
}

interface StateRecord extends FormerRecord {
  evidence: FormerRecord['evidence'] & { appState?: { comparisons: Comparison[] } }
}

const hasFormerShape = ({ pages, items }: Comparison): boolean =>
  pages.some((page) => 'reading' in page) || items.some(({ files }) => files !== undefined && !('overdue' in files))

export const recordState: Migration<StateRecord> = {
  from: 3,
  // A comparison without pages and files has the same shape in both releases. The previous migration has then left gaps.
  recognizes: ({ evidence: { appState, gaps } }) =>
    appState !== undefined && (gaps !== undefined || appState.comparisons.some(hasFormerShape)),
  migrate(record) {
    const { comparisons } = record.evidence.appState!
    delete record.evidence.appState
    addGap(record, 'total', 'the text of the pages', ['pages-survive'])
    addGap(record, 'total', 'the inventory of the parts', ['parts-survive'])
    if (comparisons.some(({ hasLogin }) => hasLogin)) addGap(record, 'total', 'the text of the pages', ['sessions'])
    if (comparisons.some(({ items }) => items.some(({ kind }) => kind === 'files')))
      addGap(record, 'partial', "the files of the drill's writes", ['rpo', 'lost-writes'])
  },
}
