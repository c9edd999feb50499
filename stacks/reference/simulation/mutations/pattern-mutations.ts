// Mutations of pattern-specific rules: per-region data sets and restores from backups.
import type { ScheduleOptions } from '../schedule.ts'
import { type Mutation, quorumOfThree } from './mutation.ts'

const cold: ScheduleOptions = { regionCount: 3, commit: 'async', hasWitness: false, pattern: 'cold-standby' }
const restoring = 'orchestrator/agent/core/restoring.ts'

export const patternMutations: readonly Mutation[] = [
  {
    name: 'epoch-of-another',
    what: "A gate accepts another data set's epoch and write region.",
    breaks: 'docs/decisions/009-data-sets.md',
    patches: [
      {
        file: 'services/gate/core/gate-steps.ts',
        before: '    if (update.dataSet !== this.#ports.dataSet) return false\n',
        after: '',
      },
    ],
    namedBy: ['comes-back', 'as-fresh', 'events'],
    scheduleOptions: { ...quorumOfThree, pattern: 'active-active' },
  },
  {
    name: 'restored-as-own',
    what: 'An old primary that was restored from a backup is assumed to still have all of its writes.',
    breaks: 'docs/explanation/safety.md, restoring',
    patches: [
      {
        file: 'orchestrator/controller/core/loss-check.ts',
        before: 'each.region === old && hasOwnWal(state, old)',
        after: 'each.region === old',
      },
    ],
    namedBy: ['loss-gate'],
    scheduleOptions: cold,
  },
  {
    name: 'restored-wrong-history',
    what: 'A restored node attributes all of its WAL to the previous epoch, regardless of which epoch wrote it.',
    breaks: 'docs/explanation/safety.md, restoring',
    patches: [
      {
        file: restoring,
        before: 'empty: false, history, begun: 0',
        after: "empty: false, history: [{ epoch: epoch - 1, startLsn: '0/0' }], begun: 0",
      },
    ],
    namedBy: ['loss-gate', 'exported', 'as-fresh'],
    scheduleOptions: cold,
  },
  {
    name: 'incomplete-not-restored',
    what: 'A node whose rewind was interrupted counts as having data, and is never restored.',
    breaks: 'docs/explanation/safety.md, restoring',
    patches: [{ file: restoring, before: '!empty && incomplete === null', after: '!empty' }],
    namedBy: ['as-fresh', 'comes-back'],
    scheduleOptions: cold,
  },
]
