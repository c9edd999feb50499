// Mutations of the write path: retries, permits, clocks, the fence device and the outbox.
import { type Mutation, quorumOfThree } from './mutation.ts'

const async = { regionCount: 3, commit: 'async' } as const
/** These mutations patch the app model to violate the contract in docs/learn/app-contract.md. */
const shop = 'test/simulate/models/shop.ts'
const beforeCommit = '    process.after(random.between(0, maxPauseMs), () => transaction.commit(ended))\n'

export const appMutations: readonly Mutation[] = [
  {
    name: 'retry-sees-row',
    what: 'A retry is acknowledged as soon as its row is visible.',
    breaks: 'contributing/safety.md, step 8: a retry of an unknown write makes a quorum commit of its own',
    patches: [
      {
        file: shop,
        before: beforeCommit,
        after: `    if (!isNew) {
      transaction.end()
      return answer(committed(isNew))
    }
${beforeCommit}`,
      },
    ],
    // An isolated primary acknowledges from its local rows.
    namedBy: ['no-loss', 'epoch-order'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'retry-after-first-commit',
    what: "A retry is acknowledged as soon as its row and the epoch's first commit are visible.",
    breaks: 'contributing/safety.md, step 8: a retry of an unknown write makes a quorum commit of its own',
    patches: [
      {
        file: shop,
        before: beforeCommit,
        after: `    if (!isNew && postgres.visibleEpoch.epoch === epoch) {
      transaction.end()
      return answer(committed(isNew))
    }
${beforeCommit}`,
      },
    ],
    // An isolated primary acknowledges from its local rows.
    namedBy: ['no-loss', 'epoch-order'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'unconfirmed-acked',
    what: 'A commit whose wait for the standbys was cancelled is acknowledged.',
    breaks: 'contributing/safety.md, step 8: only a commit with its quorum is acked',
    patches: [{ file: shop, before: "end === 'confirmed'", after: "end !== 'broken'" }],
    // A deposed primary has no quorum, so without this rule it also acknowledges writes in its old epoch.
    namedBy: ['no-loss', 'epoch-order'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'permit-across-machines',
    what: "The gate compares its own clock with a permit expiry from the controller's clock.",
    breaks: 'contributing/safety.md, commit: async: no monotonic clocks of two machines are compared',
    patches: [
      {
        file: 'orchestrator/controller/core/leader.ts',
        before: "kind: 'permit', promotion, request: last.request, validForMs })",
        after:
          "kind: 'permit', promotion, request: { ...last.request, atNs: String(BigInt(Math.round(last.receivedMs * 1e6))) }, validForMs })",
      },
    ],
    // Depending on the clock offset, a permit either lasts too long or is never valid.
    namedBy: ['epoch-order', 'loss-gate', 'comes-back'],
    scheduleOptions: async,
  },
  {
    name: 'wall-clock',
    what: 'Permits and leases are measured by the wall clock, which can be set.',
    breaks: "contributing/safety.md, commit: async: a permit's time is monotonic",
    patches: [
      {
        file: 'test/simulate/clocks.ts',
        before: 'nowMs * this.rate(site)\n',
        after: 'nowMs * this.rate(site) + (this.#jumps[site] ?? 0)\n',
      },
    ],
    // A backward jump extends a permit or shortens a loss window. A forward jump can invalidate all permits.
    namedBy: ['epoch-order', 'loss-gate', 'comes-back'],
    scheduleOptions: async,
  },
  {
    name: 'steered-before-promoted',
    what: 'The write region is published before the node is promoted.',
    breaks: 'contributing/safety.md, step 7: nothing is steered before the first commit',
    patches: [
      {
        file: 'orchestrator/controller/core/fencing.ts',
        before: '  fenceByPromises,\n  type CountedPromise,',
        after: '  fenceByPromises,\n  promotionFromCommit,\n  type CountedPromise,',
      },
      {
        file: 'orchestrator/controller/core/fencing.ts',
        before:
          "  transition.effects.push({ kind: 'promote', fence, region: chosen.region, disk: chosen.disk, alone })\n",
        after: `  transition.effects.push({ kind: 'write-region', promotion: promotionFromCommit(fence, chosen.region, history) })
  transition.effects.push({ kind: 'promote', fence, region: chosen.region, disk: chosen.disk, alone })
`,
      },
    ],
    namedBy: ['effect-order'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'heard-alone',
    what: 'A controller estimates data loss without the WAL positions that other controllers received.',
    breaks: 'contributing/safety.md, commit: async: the loss estimate uses reports from all reachable controllers',
    patches: [
      { file: 'orchestrator/controller/core/self-report.ts', before: 'walReportOf(state, now)', after: 'null' },
    ],
    namedBy: ['loss-gate'],
    scheduleOptions: async,
  },
  {
    name: 'fence-says-yes',
    what: 'The fence device confirms a cut that it has not made.',
    breaks: 'contributing/safety.md, commit: async: only a confirmed fence counts',
    patches: [
      {
        file: 'test/simulate/models/fence-device.ts',
        before: "if (kind === 'fence') this.#cut(region, epoch, network)\n      else this.clear(region, network)",
        after: "if (kind === 'unfence') this.clear(region, network)",
      },
    ],
    namedBy: ['epoch-order'],
    scheduleOptions: async,
  },
  {
    name: 'outbox-local',
    what: 'An outbox row is deleted as soon as the local Kafka has its event.',
    breaks: 'contributing/safety.md, step 9: a row is deleted only after every bridge has copied its event',
    patches: [
      {
        file: 'services/gate/core/confirmations.ts',
        before: 'const open = this.#batches.findIndex((batch) => !this.#isEverywhere(batch))',
        after: 'const open = -1',
      },
    ],
    namedBy: ['events'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'unconfirmed-sent',
    what: 'An event is published as soon as its order is visible, even without a quorum.',
    breaks: 'contributing/safety.md, step 9: an event is published only after a quorum has its row',
    patches: [
      {
        file: 'services/gate/core/relay-steps.ts',
        before: "if (this.#facts.commit === 'async') return true",
        after: "if (flushed !== '') return true",
      },
    ],
    namedBy: ['no-phantom'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'own-not-brought-back',
    what: 'A lost Kafka is refilled without the events that originated in its own region.',
    breaks: 'contributing/safety.md, step 9: a lost Kafka is filled from the others',
    patches: [
      {
        file: 'services/bridge/core/copy-rules.ts',
        before: 'if (known.isHistory && origin !== undefined)',
        after: 'if (known.isHistory && origin === source)',
      },
    ],
    namedBy: ['events'],
    scheduleOptions: quorumOfThree,
  },
  {
    name: 'copies-not-refilled',
    what: "A lost Kafka is filled without the other regions' partitions of copies.",
    breaks: 'contributing/safety.md, step 9: a lost Kafka is filled from the others',
    patches: [
      {
        file: 'services/bridge/core/copy-rules.ts',
        before: 'if (!isHistory(checkpoint, copiesPartition, offsets.get(copiesPartition) ?? 0)) ',
        after: '',
      },
    ],
    namedBy: ['events'],
    scheduleOptions: quorumOfThree,
  },
]
