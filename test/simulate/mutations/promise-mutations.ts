// Mutations of rules 1 to 6: positions, promises, following, rewinding, the epoch's owner. Mostly in the agent's and controller's core.
import { decisionsFile, evidenceFile, type Mutation, quorumOfThree, nodeStepsFile } from './mutation.ts'

const history = 'orchestrator/agent/core/history.ts'

export const promiseMutations: readonly Mutation[] = [
  {
    name: 'position-by-lsn',
    what: 'The node with the greatest LSN is promoted, regardless of the epoch of its last record.',
    breaks: 'contributing/safety.md, step 4: positions are compared by epoch, then by LSN',
    patches: [
      {
        file: 'services/shared/reference/epoch.ts',
        before: 'return left.epoch - right.epoch || compareLsns(left.lsn',
        after: 'return compareLsns(left.lsn',
      },
    ],
    namedBy: ['no-loss'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'position-by-timeline',
    what: 'A position uses the epoch in which the node follows, even if it has no WAL of that epoch.',
    breaks: 'contributing/safety.md, step 4: positions are compared by epoch, then by LSN',
    patches: [
      {
        file: history,
        before: 'return { epoch: effectiveHistory(history, lsn).at(-1)?.epoch ?? 0, lsn }',
        after: 'return { epoch: history.at(-1)?.epoch ?? 0, lsn }',
      },
    ],
    namedBy: ['no-loss'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'follow-by-timeline',
    what: 'Histories are compared by length instead of by epochs and start LSNs.',
    breaks: 'contributing/safety.md, step 6: a history is proven by epochs, not by timeline ids',
    patches: [
      {
        file: history,
        before: 'return left !== undefined && left.epoch === right?.epoch && left.startLsn === right.startLsn',
        after: 'return left !== undefined && right !== undefined',
      },
    ],
    namedBy: ['no-loss', 'no-phantom', 'as-fresh'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'promise-forgotten',
    what: 'A node forgets its promise when it restarts.',
    breaks: 'contributing/safety.md, step 3: a promise survives a restart',
    patches: [
      {
        file: 'test/simulate/models/disk.ts',
        before: 'return this.#state',
        after: 'return { ...this.#state, promised: 0 }',
      },
    ],
    namedBy: ['no-loss', 'below-promise', 'one-primary'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'promise-unsaved',
    what: 'A promise is acknowledged before it is on disk.',
    breaks: 'contributing/safety.md, step 3: a promise survives a restart',
    patches: [
      {
        file: nodeStepsFile,
        before: 'yield* this.#commandLock.concurrently(this.#persist({ promised: epoch }), this.#cut(wasPrimary))',
        after: `this.#persisted = { ...this.#persisted, promised: epoch }
    yield* this.#cut(wasPrimary)`,
      },
    ],
    namedBy: ['no-loss', 'below-promise', 'one-primary', 'epoch-order'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'one-promise',
    what: 'A single promise is enough for a promotion.',
    breaks: 'contributing/safety.md, step 4: promises come from a majority',
    patches: [
      {
        file: evidenceFile,
        before: 'if (nodes.size < majorityOf(regions.length)) return null',
        after: 'if (nodes.size < 1) return null',
      },
    ],
    namedBy: ['no-loss'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'last-primary-alone',
    what: 'The last known primary is promoted before all other nodes have reported the epochs that they started.',
    breaks: 'contributing/safety.md, step 4: the last primary alone is enough only once every node has promised',
    patches: [{ file: evidenceFile, before: 'begun[region] ?? Number.POSITIVE_INFINITY', after: 'begun[region] ?? 0' }],
    namedBy: ['no-loss'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'standbys-only',
    what: "The old primary's promise never counts.",
    breaks: "contributing/safety.md, step 4: the old primary's own promise counts",
    patches: [
      {
        file: 'orchestrator/controller/core/fencing.ts',
        before: '  const fence = fenceByPromises(move.claim, state.settings.regions, move.promises, move.attached)\n',
        after: '  const fence = without\n',
      },
    ],
    namedBy: ['comes-back'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'promotion-unchecked',
    what: 'A node lets itself be promoted under an epoch below the one that it has promised.',
    breaks: 'contributing/safety.md, step 5: the node itself checks its promotion',
    patches: [
      {
        file: decisionsFile,
        before: 'if (persisted.promised !== epoch)',
        after: 'if (false)',
      },
    ],
    namedBy: ['no-loss', 'epoch-order', 'below-promise'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'late-follow',
    what: 'A node accepts a follow command for an epoch below the one that it has promised.',
    breaks: 'contributing/safety.md, step 6: a command below the promise is refused',
    patches: [
      {
        file: decisionsFile,
        before: 'if ((command.abandoned ?? command.epoch) < persisted.promised)',
        after: 'if (false)',
      },
      {
        file: decisionsFile,
        before: "command.epoch !== persisted.promised) return { kind: 'adopt' }",
        after:
          "command.epoch !== persisted.promised && (command.abandoned ?? command.epoch) >= persisted.promised) return { kind: 'adopt' }",
      },
    ],
    namedBy: ['no-loss', 'below-promise'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'follow-without-promise',
    what: 'A node follows in a higher epoch without raising its promise to it.',
    breaks: 'contributing/safety.md, step 6: a node that follows adopts the epoch first',
    patches: [
      {
        file: decisionsFile,
        before: "  if (command.epoch !== persisted.promised) return { kind: 'adopt' }\n",
        after: '',
      },
    ],
    // The node's promise stays too low for as long as it follows.
    namedBy: ['no-loss', 'below-promise', 'as-fresh'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'epoch-resumed',
    what: 'A restarted controller resumes the epoch that it claimed before the restart.',
    breaks: 'contributing/safety.md, step 2: only the run that won an epoch acts under it',
    patches: [
      {
        file: 'orchestrator/controller/core/step.ts',
        before: 'import { requestPromises, ',
        after: `import { claimFromSwap } from './evidence.ts'
import { beginFencing, requestPromises, `,
      },
      {
        file: 'orchestrator/controller/core/step.ts',
        before: "  const primary = record?.state === 'active' ? record.primary : null\n",
        after: `  const primary = record?.state === 'active' ? record.primary : null
  const isEarlierRun =
    record?.owner === state.settings.region && record.incarnation !== state.settings.incarnation && state.attempts === 0
  if (suspicion.rule === 'orphan' && isEarlierRun)
    return beginFencing(transition, {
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
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'removed-wal-awaited',
    what: 'A rewound node waits for WAL that its source has removed.',
    breaks: 'contributing/safety.md, step 6: a rewound node that can get no WAL is copied',
    patches: [
      {
        file: decisionsFile,
        before: '  return rejection !== null && now - rejection.sinceMs >= ',
        after: '  return rejection !== null && now < ',
      },
    ],
    namedBy: ['as-fresh'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'no-rewind',
    what: 'A node whose WAL has diverged from the primary is attached without a rewind.',
    breaks: 'contributing/safety.md, step 6: a diverged node is rewound or copied',
    patches: [
      {
        file: decisionsFile,
        before:
          "return relation.kind === 'prefix' ? { kind: 'attach' } : { kind: 'rewind', forkLsn: relation.forkLsn }",
        after: "return { kind: 'attach' }",
      },
    ],
    namedBy: ['no-loss', 'as-fresh'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'incomplete-counts',
    what: 'The promise of a node that is being rewound counts in a majority.',
    breaks: 'contributing/safety.md, step 3: an incomplete copy does not count',
    patches: [
      {
        file: evidenceFile,
        before: 'return consistent && position !== null ? { region, disk, position, history, restoredIn } : null',
        after: `if (consistent && position === null) return null
  return { region, disk, position: position ?? { epoch: 0, lsn: '0/0' }, history, restoredIn }`,
      },
    ],
    namedBy: ['no-loss'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'sets-shrink',
    what: 'A primary drops its synchronous standbys after one second without a confirmation.',
    breaks: 'contributing/safety.md, step 6: a primary always lists all nodes as synchronous standbys',
    patches: [
      {
        file: nodeStepsFile,
        before: '    this.#first = { epoch, result: null }\n',
        after: `    this.#first = { epoch, result: null }
    this.#ports.begin(this.#shrink(epoch, this.#background.signal))
`,
      },
      {
        file: nodeStepsFile,
        before: '  // ---- promotion\n',
        after: `  *#shrink(epoch, signal) {
    const probe = { isConfirmed: true }
    while (probe.isConfirmed && !signal.aborted) {
      probe.isConfirmed = false
      this.#ports.begin(this.#probe(epoch, signal, probe))
      yield* this.#io('pause', 1000)
    }
    if (signal.aborted) return
    const { region, reload } = this.#ports
    yield* this.#io('configure', this.#commit, quorumStandbys([region], region, epoch), null, null)
    reload()
  }

  *#probe(epoch, signal, probe) {
    try {
      yield* this.#io('commitEpoch', epoch, signal)
      probe.isConfirmed = true
    } catch {}
  }
`,
      },
    ],
    namedBy: ['no-loss', 'epoch-order', 'no-phantom'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'tail-not-exported',
    what: 'A rewind discards transactions without exporting them.',
    breaks: 'contributing/safety.md, step 6: divergent WAL is exported before a rewind',
    patches: [{ file: decisionsFile, before: '    ...tail,\n', after: '' }],
    namedBy: ['exported'],
    scheduleOptions: quorumOfThree,
  },
]
