// The inventory of an app's state had other columns, and a list of fixes instead of one block.
import { addTable, ofFirstJournals } from './journals.ts'

const states = { verified: 'verified', needed: 'lost', 'not-tested': 'unverified' } as const

interface Row {
  name: string
  location: string
  place?: string
  transfer: string
  status: keyof typeof states
  evidence: string
  loss: string
}

interface State {
  rows: Row[]
  fixes: { text: string; isCommand?: true }[]
}

function rowOf({ name, location, place, transfer, status, evidence, loss }: Row): object {
  return {
    location,
    kind: place === undefined ? name : `${name} ${place}`,
    transfer,
    state: states[status],
    evidence: `${evidence}. Loss: ${loss}`,
    // The rule that reports open parts did not exist.
    isOpen: false,
  }
}

export const journalState = ofFirstJournals<{ state?: State }>((journal) => {
  if (journal.state === undefined) return
  const { rows, fixes, ...state } = journal.state
  const block = fixes.flatMap(({ text, isCommand }) => (isCommand ? text : [])).join('\n')
  const steps = fixes.map(({ text, isCommand }) => [isCommand ? 'Setting' : 'Fix', text] as const)
  addTable(journal, "Fixes for the app's state", steps)
  Object.assign(journal, { state: { ...state, rows: rows.map(rowOf), block } })
})
