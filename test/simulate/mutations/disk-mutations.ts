// Mutations of the rules for replacement disks (contributing/safety.md#lost-disks).
import { decisionsFile, evidenceFile, type Mutation, quorumOfThree, nodeStepsFile } from './mutation.ts'

const disks = 'orchestrator/controller/core/disks.ts'

export const diskMutations: readonly Mutation[] = [
  {
    name: 'empty-disk-votes',
    what: 'The promise of a node that has lost its disk counts in a majority.',
    breaks: 'contributing/safety.md#lost-disks, rule 2',
    patches: [
      {
        file: evidenceFile,
        before: 'return reply.empty ? null : positioned(reply)',
        after: 'return positioned(reply)',
      },
    ],
    namedBy: ['no-loss'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'empty-disk-follows-stale',
    what: 'A node with a new disk follows in an epoch below a promise on its lost disk.',
    breaks: 'contributing/safety.md#lost-disks, rule 3',
    patches: [
      {
        file: disks,
        before: 'return record.askedMs > view.diskSinceMs ? view.status.disk : null',
        after: 'return view.status.disk',
      },
    ],
    namedBy: ['below-promise', 'no-loss', 'epoch-order'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'empty-disk-attached',
    what: 'A node that has lost its disk catches up by streaming, and counts in a majority before it has finished.',
    breaks: 'contributing/safety.md#lost-disks, rule 4',
    patches: [
      {
        file: decisionsFile,
        before: "if (persisted.incomplete !== null || persisted.empty) return { kind: 'basebackup' }",
        after: "if (persisted.incomplete !== null) return { kind: 'basebackup' }",
      },
      {
        file: nodeStepsFile,
        before: 'yield* this.#persist({ history: command.history, ahead: command.ahead ?',
        after: 'yield* this.#persist({ history: command.history, empty: false, ahead: command.ahead ?',
      },
    ],
    namedBy: ['no-loss', 'loss-gate'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'any-disk-original',
    what: 'A replacement disk is treated as an original disk.',
    breaks: 'contributing/safety.md#lost-disks, rule 1',
    patches: [
      {
        file: disks,
        before: '  if (record === null || record.record !== null) return false\n',
        after: '  if (record === null) return false\n',
      },
    ],
    namedBy: ['no-loss', 'below-promise', 'epoch-order'],
    scheduleOptions: quorumOfThree,
  },
]
