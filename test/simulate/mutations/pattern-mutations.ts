// Mutations of pattern-specific rules: per-region data sets and restores from backups.
import type { ScheduleOptions } from '../schedule.ts'
import { cold, type Mutation, quorumOfThree } from './mutation.ts'

const pilotLight: ScheduleOptions = { ...quorumOfThree, pattern: 'pilot-light' }
const restoring = 'orchestrator/agent/core/restoring.ts'

export const patternMutations: readonly Mutation[] = [
  {
    name: 'epoch-of-another',
    what: "A gate accepts another data set's epoch and write region.",
    breaks: 'contributing/protocol.md#data-sets',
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
    breaks: 'contributing/safety.md#restoring-a-node',
    patches: [
      {
        file: 'orchestrator/controller/core/loss-check.ts',
        before: 'promise.region === old && hasOwnWal(state, old)',
        after: 'promise.region === old',
      },
    ],
    namedBy: ['loss-gate'],
    scheduleOptions: cold,
  },
  {
    name: 'restored-wrong-history',
    what: 'A restored node attributes all of its WAL to the previous epoch, regardless of which epoch wrote it.',
    breaks: 'contributing/safety.md#restoring-a-node',
    patches: [
      {
        file: restoring,
        before: 'empty, history, begun: 0',
        after: "empty, history: [{ epoch: epoch - 1, startLsn: '0/0' }], begun: 0",
      },
    ],
    namedBy: ['loss-gate', 'exported', 'as-fresh', 'window'],
    scheduleOptions: cold,
  },
  {
    name: 'incomplete-not-restored',
    what: 'A node whose rewind was interrupted counts as having data, and is never restored.',
    breaks: 'contributing/safety.md#restoring-a-node',
    patches: [{ file: restoring, before: '!empty && incomplete === null', after: '!empty' }],
    namedBy: ['as-fresh', 'comes-back'],
    scheduleOptions: cold,
  },
  {
    name: 'empty-despite-backups',
    what: 'An accepted loss promotes an empty node without waiting for the restore.',
    breaks: 'contributing/safety.md#lost-disks',
    patches: [
      {
        file: 'orchestrator/controller/core/accepted-loss.ts',
        before: 'needsRestore = isRestoreRequested(move)',
        after: 'needsRestore = false',
      },
    ],
    namedBy: ['restored'],
    scheduleOptions: pilotLight,
  },
  {
    name: 'restored-node-votes',
    what: 'With commit: quorum, a node that was restored from a backup counts towards a majority.',
    breaks: 'contributing/safety.md#lost-disks',
    patches: [{ file: restoring, before: 'empty = isRequested', after: 'empty = false' }],
    namedBy: ['no-loss', 'no-phantom', 'comes-back', 'as-fresh'],
    scheduleOptions: pilotLight,
  },
  {
    name: 'dead-app-keeps-primary',
    what: 'A region whose app never becomes ready remains the primary.',
    breaks: 'contributing/safety.md#switchovers',
    patches: [{ file: 'orchestrator/controller/core/handover.ts', before: 'overdueMs < 0', after: 'true' }],
    namedBy: ['comes-back'],
    scheduleOptions: pilotLight,
  },
  {
    name: 'handover-to-dead-app',
    what: 'The primary is handed over to a region whose app is not known to work.',
    breaks: 'contributing/safety.md#switchovers',
    patches: [
      {
        file: 'orchestrator/controller/core/handover.ts',
        before: 'isAppStable(state.apps[region], now)',
        after: 'true',
      },
    ],
    namedBy: ['no-futile-move'],
    scheduleOptions: pilotLight,
  },
]
