// The invariants that the simulator checks. contributing/safety.md explains how the protocol maintains each.

export const invariants = {
  'epoch-order': 'No write sent after the first ack of an epoch is acked under a lower epoch',
  'no-loss': 'With commit: quorum no acked write is ever lost',
  'loss-gate': 'With commit: async no write older than max-loss is lost unless data loss was explicitly accepted',
  'epochs-grow': 'Claimed epochs increase, and only the leader of an epoch changes its record',
  'below-promise': 'A node neither accepts WAL nor is promoted in an epoch below its promise',
  'one-owner': 'Only one controller process acts in each epoch',
  'one-primary': 'Each epoch is started once, on one node',
  'effect-order': 'No traffic is steered to an epoch before a quorum confirms its first commit',
  exported: 'A rewind or base backup discards only writes that have been exported',
  'no-phantom': 'With commit: quorum no event is published for an order that a later epoch lacks',
  events: 'The event of every order reaches every Kafka',
  window: 'Every advertised recovery window can be restored, and reaches every order after healing',
  restored: 'After the loss of all disks, every archived write is restored',
  'no-futile-move': 'The primary stays in its region while no app works',
  'comes-back': 'After survivable faults, writes resume within the documented bound',
  'planned-move': 'With no other fault active, a planned move fails no request, whatever its outcome',
  'as-fresh': 'After healing and failback, the world is equivalent to a new one',
} as const
export type Invariant = keyof typeof invariants

export class Violation extends Error {
  readonly invariant: Invariant
  readonly atMs: number

  constructor(invariant: Invariant, atMs: number, message: string) {
    super(message)
    this.invariant = invariant
    this.atMs = atMs
  }
}
