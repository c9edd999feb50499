// Mutations of what patterns add: a data set for each region, and the restore of a node from backups.
import type { DrawOptions } from '../draw.ts'
import { type Mutation, quorumOfThree } from './mutation.ts'

const cold: DrawOptions = { regionCount: 3, commit: 'async', hasWitness: false, pattern: 'cold-standby' }
const restoring = 'orchestrator/agent/core/restoring.ts'

export const patternMutations: readonly Mutation[] = [
  {
    name: 'epoch-of-another',
    what: "A gate takes another data set's epoch and write region for its own.",
    breaks: 'docs/decisions/009-data-sets.md',
    patches: [
      {
        file: 'services/gate/core/gate-steps.ts',
        before: '    if (told.dataSet !== this.#ports.dataSet) return false\n',
        after: '',
      },
    ],
    namedBy: ['comes-back', 'as-fresh', 'events'],
    draw: { ...quorumOfThree, pattern: 'active-active' },
  },
  {
    name: 'restored-as-own',
    what: 'An old primary that was restored from a backup counts as holding all that it wrote.',
    breaks: 'docs/explanation/safety.md, restoring',
    patches: [
      {
        file: 'orchestrator/controller/core/gate.ts',
        before: 'each.region === old && hasOwnWal(state, old)',
        after: 'each.region === old',
      },
    ],
    namedBy: ['loss-gate'],
    draw: cold,
  },
  {
    name: 'restored-wrong-history',
    what: "A restored node counts its backup's WAL to the epoch before that of the order, whichever wrote it.",
    breaks: 'docs/explanation/safety.md, restoring',
    patches: [
      {
        file: restoring,
        before: 'empty: false, history, begun: 0',
        after: "empty: false, history: [{ epoch: epoch - 1, startLsn: '0/0' }], begun: 0",
      },
    ],
    namedBy: ['loss-gate', 'exported', 'as-fresh'],
    draw: cold,
  },
  {
    name: 'incomplete-not-restored',
    what: 'A node whose rewind was broken off counts as having data, and is never restored.',
    breaks: 'docs/explanation/safety.md, restoring',
    patches: [{ file: restoring, before: '!empty && incomplete === null', after: '!empty' }],
    namedBy: ['as-fresh', 'comes-back'],
    draw: cold,
  },
]
