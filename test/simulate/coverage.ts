// Counts the states and decisions that a search reaches and lists those it missed, to show how much a clean result proves.
import type { Effect } from '#orchestrator/controller/core/effects.ts'
import type { FollowDecision, PromiseDecision, PromoteDecision } from '#orchestrator/agent/core/decisions.ts'
import type { RestoreDecision } from '#orchestrator/agent/core/restoring.ts'
import type { Move, Suspicion } from '#orchestrator/controller/core/state.ts'
import { patternNames } from '#services/shared/reference/patterns/patterns.ts'
import { allFaultKinds } from './faults/kinds.ts'
import { phases } from './phases.ts'

const exhaustiveKeys = <Name extends string>(names: Readonly<Record<Name, true>>): readonly Name[] =>
  Object.keys(names) as Name[]

const effects = exhaustiveKeys<Effect['kind']>({
  check: true,
  abandon: true,
  claim: true,
  'read-record': true,
  prepare: true,
  drain: true,
  undrain: true,
  'await-position': true,
  promise: true,
  original: true,
  fence: true,
  promote: true,
  'record-alone': true,
  confirm: true,
  follow: true,
  provision: true,
  restore: true,
  'ask-for-request': true,
  permit: true,
  'write-region': true,
  activate: true,
  unfence: true,
  'attach-holder': true,
  'release-holder': true,
  'move-leader': true,
  heartbeat: true,
  announce: true,
  answer: true,
})
const moves = exhaustiveKeys<Move['phase']>({
  claiming: true,
  preparing: true,
  draining: true,
  aborting: true,
  fencing: true,
  promoting: true,
})
const goals = ['first-start', 'failover', 'switchover'] as const
const unreachable = ['preparing', 'draining', 'aborting'].flatMap((phase) => [
  `${phase} (first-start)`,
  `${phase} (failover)`,
])
const rules = exhaustiveKeys<Suspicion['rule']>({
  'region-silent': true,
  'postgres-down': true,
  'agent-silent': true,
  'controller-silent': true,
  unwell: true,
  orphan: true,
})
const promise = exhaustiveKeys<PromiseDecision['kind']>({ refuse: true, repeat: true, raise: true })
/** `already` is unreachable: it requires a duplicate promote command, and controllers never resend one. */
const promote = exhaustiveKeys<Exclude<PromoteDecision['kind'], 'already'>>({ refuse: true, promote: true })
const follow = exhaustiveKeys<FollowDecision['kind']>({
  refuse: true,
  adopt: true,
  locate: true,
  repeat: true,
  attach: true,
  rewind: true,
  basebackup: true,
})

/** All reachable coverage points, by group. */
export const coveragePoints: Readonly<Record<string, readonly string[]>> = {
  'controller phase': [
    'idle',
    'suspecting',
    'holding',
    'steered',
    ...moves
      .flatMap((phase) => goals.map((goal) => `${phase} (${goal})`))
      .filter((state) => !unreachable.includes(state)),
  ],
  suspicion: rules,
  effect: effects,
  'promise decision': promise,
  'promote decision': promote,
  'follow decision': follow,
  'restore decision': exhaustiveKeys<RestoreDecision['kind']>({
    refuse: true,
    adopt: true,
    whole: true,
    restore: true,
  }),
  'settle decision': ['none', 'settle', 'refuse'],
  'confirm decision': ['confirm', 'refuse'],
  'fence way': [
    'promises',
    'last-primary',
    'first-epoch',
    'all-promised',
    'old-primary-promised',
    'fence-device',
    'lease-expired',
    'loss-accepted',
  ],
  door: ['open', 'hold', 'forward', 'elsewhere'],
  drain: ['accepted', 'refused'],
  'planned move': ['completed', 'refused', 'aborted'],
  bridge: ['copy', 'foreign', 'refused'],
  'data sets': ['one', 'several'],
  pattern: patternNames,
  provisioner: ['full', 'standby', 'down', 'old-epoch'],
  fault: allFaultKinds,
  'fault in phase': allFaultKinds.flatMap((kind) => phases.map((phase) => `${kind} while ${phase}`)),
}

export type CoverageCounts = Record<string, Record<string, number>>

export class Coverage {
  readonly #groups = new Map<string, Map<string, number>>()

  get counts(): CoverageCounts {
    return Object.fromEntries([...this.#groups].map(([group, names]) => [group, Object.fromEntries(names)]))
  }

  count(group: string, name: string, times = 1): void {
    const names = this.#groups.get(group)
    if (names === undefined) this.#groups.set(group, new Map([[name, times]]))
    else names.set(name, (names.get(name) ?? 0) + times)
  }

  add(counts: CoverageCounts): void {
    for (const [group, names] of Object.entries(counts))
      for (const [name, times] of Object.entries(names)) this.count(group, name, times)
  }

  neverReached(): readonly string[] {
    return Object.entries(coveragePoints).flatMap(([group, names]) =>
      names.filter((name) => this.#groups.get(group)?.has(name) !== true).map((name) => `${group}: ${name}`),
    )
  }
}
