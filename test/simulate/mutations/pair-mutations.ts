// Mutations of contributing/safety.md#two-regions: when one of two nodes may commit alone.
import { evidenceFile, type Mutation, quorumOfTwo } from './mutation.ts'

const pairing = 'orchestrator/controller/core/pairing.ts'
const page = 'contributing/safety.md#two-regions'

export const pairMutations: readonly Mutation[] = [
  {
    name: 'alone-unrecorded',
    what: 'The primary commits alone before the record allows it.',
    breaks: `${page}, rule 3`,
    patches: [
      {
        file: pairing,
        before: `  if (desired === 'alone' && alone === null) record(transition, leadership, leadership.promotion.region)
  else if (desired === 'alone' && way !== 'alone') sendConfirmCommand(transition, leadership, alone)`,
        after: `  if (desired === 'alone' && way !== 'alone') sendConfirmCommand(transition, leadership, {} as CommitAloneGrant)
  else if (desired === 'alone' && alone === null) record(transition, leadership, leadership.promotion.region)`,
      },
    ],
    namedBy: ['no-loss'],
    scheduleOptions: quorumOfTwo,
  },
  {
    name: 'alone-ignored',
    what: 'Either node of a pair can be promoted, even while the other one commits alone.',
    breaks: `${page}, rule 2`,
    patches: [
      {
        file: evidenceFile,
        before: 'claim.alone === null ? nodes.size > 0 : nodes.has(claim.alone)',
        after: 'nodes.size > 0',
      },
    ],
    namedBy: ['no-loss'],
    scheduleOptions: quorumOfTwo,
  },
  {
    name: 'joined-unproven',
    what: 'The record marks both nodes as synchronized before the standby has confirmed a commit.',
    breaks: `${page}, rule 4`,
    patches: [
      {
        file: 'orchestrator/agent/core/commit-confirmation.ts',
        before: "if (!alone) yield* this.#io('commitEpoch', epoch, signal)\n    else if",
        after: 'if',
      },
    ],
    namedBy: ['no-loss'],
    scheduleOptions: quorumOfTwo,
  },
]
