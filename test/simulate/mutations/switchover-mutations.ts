// Mutations of the checks before a planned move, and of its abort.
import { decisionsFile, type Mutation, quorumOfThree } from './mutation.ts'

const core = 'orchestrator/controller/core'
const common = { breaks: 'contributing/protocol.md#switchover-and-failback', scheduleOptions: quorumOfThree }

export const switchoverMutations: readonly Mutation[] = [
  {
    ...common,
    name: 'target-unchecked',
    what: 'A switchover does not probe its target.',
    patches: [{ file: `${core}/execute-effect.ts`, before: 'yield* runCheck(effect.check)', after: 'null' }],
    namedBy: ['planned-move'],
  },
  {
    ...common,
    name: 'forced-not-aborted',
    what: 'A switchover whose drain fails continues as a failover.',
    patches: [{ file: `${core}/switchover.ts`, before: 'if (goal.rollback === null) return', after: 'return' }],
    namedBy: ['planned-move'],
  },
  {
    ...common,
    name: 'abandoned-promise-kept',
    what: 'A node keeps its promise of an abandoned epoch.',
    patches: [{ file: decisionsFile, before: '(command.abandoned ?? command.epoch)', after: 'command.epoch' }],
    namedBy: ['as-fresh'],
  },
  {
    ...common,
    name: 'abandoned-epoch-reused',
    what: 'An abandoned epoch is claimed again, although its promises can be released.',
    patches: [
      { file: `${core}/attempt.ts`, before: 'const epoch = 1 +', after: 'const epoch = current?.abandoned ?? 1 +' },
    ],
    namedBy: ['epochs-grow'],
  },
]
