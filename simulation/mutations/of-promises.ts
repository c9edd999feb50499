// Mutations of rules 1 to 6: positions, promises, following, rewinding, the epoch's owner. Mostly in the agent's and controller's core.
import { decisions, evidence, type Mutation, quorumOfThree, steps } from './mutation.ts'

const history = 'orchestrator/agent/core/history.ts'

export const promiseMutations: readonly Mutation[] = [
  {
    name: 'position-by-lsn',
    what: 'The node with the greatest LSN is promoted, whatever epoch its last record is of.',
    breaks: 'docs/explanation/safety.md, step 4: positions are compared by epoch, then by LSN',
    patches: [
      {
        file: history,
        before: 'return left.epoch - right.epoch || compareLsns(left.lsn',
        after: 'return compareLsns(left.lsn',
      },
    ],
    namedBy: ['no-loss'],
    draw: quorumOfThree,
  },
  {
    name: 'position-by-timeline',
    what: 'A position has the epoch that the node follows in, though it may hold no record of it.',
    breaks: 'docs/explanation/safety.md, step 4: positions are compared by epoch, then by LSN',
    patches: [
      {
        file: history,
        before: 'return { epoch: effectiveHistory(history, lsn).at(-1)?.epoch ?? 0, lsn }',
        after: 'return { epoch: history.at(-1)?.epoch ?? 0, lsn }',
      },
    ],
    namedBy: ['no-loss'],
    draw: quorumOfThree,
  },
  {
    name: 'follow-by-timeline',
    what: 'Histories are compared by the number of their timelines, not by epochs and where those began.',
    breaks: 'docs/explanation/safety.md, step 6: a history is proven by epochs, not by timeline ids',
    patches: [
      {
        file: history,
        before: 'return left !== undefined && left.epoch === right?.epoch && left.startLsn === right.startLsn',
        after: 'return left !== undefined && right !== undefined',
      },
    ],
    namedBy: ['no-loss', 'no-phantom', 'as-fresh'],
    draw: quorumOfThree,
  },
  {
    name: 'promise-forgotten',
    what: 'A node that restarts knows nothing of what it promised.',
    breaks: 'docs/explanation/safety.md, step 3: a promise outlasts the node that made it',
    patches: [
      {
        file: 'simulation/models/disk.ts',
        before: 'return this.#kept',
        after: 'return { ...this.#kept, promised: 0 }',
      },
    ],
    namedBy: ['no-loss', 'below-promise', 'one-primary'],
    draw: quorumOfThree,
  },
  {
    name: 'promise-unsaved',
    what: 'A promise is answered before it is on disk.',
    breaks: 'docs/explanation/safety.md, step 3: a promise outlasts the node that made it',
    patches: [
      {
        file: steps,
        before: 'yield* this.#turns.sideBySide(this.#keep({ promised: epoch }), this.#cut(wasPrimary))',
        after: `this.#kept = { ...this.#kept, promised: epoch }
    yield* this.#cut(wasPrimary)`,
      },
    ],
    namedBy: ['no-loss', 'below-promise', 'one-primary', 'epoch-order'],
    draw: quorumOfThree,
  },
  {
    name: 'one-promise',
    what: 'A single promise is enough for a promotion.',
    breaks: 'docs/explanation/safety.md, step 4: promises come from a majority',
    patches: [
      {
        file: evidence,
        before: 'if (nodes.size < majorityOf(regions.length)) return null',
        after: 'if (nodes.size < 1) return null',
      },
    ],
    namedBy: ['no-loss'],
    draw: quorumOfThree,
  },
  {
    name: 'last-primary-alone',
    what: 'The node that began the highest epoch learned of is promoted, though others have not said what they began.',
    breaks: 'docs/explanation/safety.md, step 4: the last primary alone is enough only once every node has promised',
    patches: [{ file: evidence, before: 'begun[region] ?? Number.POSITIVE_INFINITY', after: 'begun[region] ?? 0' }],
    namedBy: ['no-loss'],
    draw: quorumOfThree,
  },
  {
    name: 'standbys-only',
    what: "The old primary's promise never counts.",
    breaks: "docs/explanation/safety.md, step 4: the old primary's own promise counts",
    patches: [
      {
        file: 'orchestrator/controller/core/fencing.ts',
        before: '  const fence = fenceByPromises(move.claim, state.settings.regions, move.promises, move.attached)\n',
        after: '  const fence = without\n',
      },
    ],
    namedBy: ['comes-back'],
    draw: quorumOfThree,
  },
  {
    name: 'promotion-unchecked',
    what: 'A node lets itself be promoted under an epoch below the one that it has promised.',
    breaks: 'docs/explanation/safety.md, step 5: the node itself checks its promotion',
    patches: [
      {
        file: decisions,
        before:
          '  if (kept.promised !== epoch) return refuse(`expected exactly the promised epoch ${kept.promised}, saw ${epoch}`)\n',
        after: '',
      },
    ],
    namedBy: ['no-loss', 'epoch-order', 'below-promise'],
    draw: quorumOfThree,
  },
  {
    name: 'late-follow',
    what: 'A node accepts the order to follow of an epoch below the one that it has promised.',
    breaks: 'docs/explanation/safety.md, step 6: an order below the promise is refused',
    patches: [
      {
        file: decisions,
        before:
          '  if (order.epoch < kept.promised) return refuse(`expected epoch ${kept.promised} or above, saw ${order.epoch}`)\n',
        after: '',
      },
    ],
    namedBy: ['no-loss', 'below-promise'],
    draw: quorumOfThree,
  },
  {
    name: 'follow-without-promise',
    what: 'A node follows in a higher epoch without raising its promise to it.',
    breaks: 'docs/explanation/safety.md, step 6: a node that follows adopts the epoch first',
    patches: [{ file: decisions, before: "  if (order.epoch > kept.promised) return { kind: 'adopt' }\n", after: '' }],
    // The promise that it should have made is missing for as long as it follows.
    namedBy: ['no-loss', 'below-promise', 'as-fresh'],
    draw: quorumOfThree,
  },
  {
    name: 'epoch-resumed',
    what: 'A controller that restarted goes on in the epoch that its earlier run took.',
    breaks: 'docs/explanation/safety.md, step 2: only the run that won an epoch acts under it',
    patches: [
      {
        file: 'orchestrator/controller/core/step.ts',
        before: 'import { askPromises, ',
        after: `import { claimFromSwap } from './evidence.ts'
import { beginFencing, askPromises, `,
      },
      {
        file: 'orchestrator/controller/core/step.ts',
        before: "  const primary = record?.state === 'active' ? record.primary : null\n",
        after: `  const primary = record?.state === 'active' ? record.primary : null
  const isEarlierRun =
    record?.owner === state.settings.region && record.incarnation !== state.settings.incarnation && state.attempts === 0
  if (suspicion.rule === 'orphan' && isEarlierRun)
    return beginFencing(turn, {
      goal: {
        kind: 'failover',
        old: lastPrimary(record),
        to: null,
        why: suspicion.why,
        suspectedMs: suspicion.sinceMs,
        acceptDataLoss: false,
        request: null,
      },
      claim: claimFromSwap(record.epoch, state.record.revision),
      attached: [],
      promises: [],
      floor: null,
    })
`,
      },
    ],
    namedBy: ['one-owner', 'one-primary'],
    draw: quorumOfThree,
  },
  {
    name: 'removed-wal-awaited',
    what: 'A rewound node waits for WAL that its source has removed.',
    breaks: 'docs/explanation/safety.md, step 6: a rewound node that can get no WAL is copied',
    patches: [
      {
        file: decisions,
        before: '  return away !== null && now - away.sinceMs >= ',
        after: '  return away !== null && now < ',
      },
    ],
    namedBy: ['as-fresh'],
    draw: quorumOfThree,
  },
  {
    name: 'no-rewind',
    what: 'A node whose WAL has left that of the primary is attached as it is.',
    breaks: 'docs/explanation/safety.md, step 6: what is no prefix is rewound or copied',
    patches: [
      {
        file: decisions,
        before:
          "return relation.kind === 'prefix' ? { kind: 'attach' } : { kind: 'rewind', forkLsn: relation.forkLsn }",
        after: "return { kind: 'attach' }",
      },
    ],
    namedBy: ['no-loss', 'as-fresh'],
    draw: quorumOfThree,
  },
  {
    name: 'incomplete-counts',
    what: 'The promise of a node in the midst of a rewind counts in a majority.',
    breaks: 'docs/explanation/safety.md, step 3: an incomplete copy has no weight',
    patches: [
      {
        file: evidence,
        before: 'return consistent && position !== null ? { region, disk, position, history } : null',
        after: `if (consistent && position === null) return null
  return { region, disk, position: position ?? { epoch: 0, lsn: '0/0' }, history }`,
      },
    ],
    namedBy: ['no-loss'],
    draw: quorumOfThree,
  },
  {
    name: 'sets-shrink',
    what: 'A primary stops naming its followers once they have confirmed nothing for a second.',
    breaks: 'docs/explanation/safety.md, step 6: a primary names all nodes of its epoch, always',
    patches: [
      {
        file: steps,
        before: '    this.#first = { epoch, result: null }\n',
        after: `    this.#first = { epoch, result: null }
    this.#ports.begin(this.#shrink(epoch, this.#background.signal))
`,
      },
      {
        file: steps,
        before: '  // ---- promotion\n',
        after: `  *#shrink(epoch, signal) {
    const seen = { isConfirmed: true }
    while (seen.isConfirmed && !signal.aborted) {
      seen.isConfirmed = false
      this.#ports.begin(this.#probe(epoch, signal, seen))
      yield* this.#ask('pause', 1000)
    }
    if (signal.aborted) return
    const { region, reload } = this.#ports
    yield* this.#ask('configure', this.#commit, quorumStandbys([region], region, epoch), null, null)
    reload()
  }

  *#probe(epoch, signal, seen) {
    try {
      yield* this.#ask('commitEpoch', epoch, signal)
      seen.isConfirmed = true
    } catch {}
  }
`,
      },
    ],
    namedBy: ['no-loss', 'epoch-order', 'no-phantom'],
    draw: quorumOfThree,
  },
  {
    name: 'tail-not-exported',
    what: 'A rewind throws transactions away without a copy of them.',
    breaks: 'docs/explanation/safety.md, step 6: what a rewind throws away is exported before',
    patches: [{ file: decisions, before: '    ...tail,\n', after: '' }],
    namedBy: ['exported'],
    draw: quorumOfThree,
  },
]
