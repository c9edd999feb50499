// Mutations of rule 7 and of what surrounds the promises: answers to retries, permits, clocks, the fence device, the outbox.
import { type Mutation, quorumOfThree } from './mutation.ts'

const async = { regionCount: 3, commit: 'async' } as const
/** The environment's: an app is anybody's, and its contract says what it must not do (docs/how-to/bring-your-own-app.md). */
const shop = 'simulation/models/shop.ts'
const beforeCommit = '    process.after(chance.between(0, longestPauseMs), () => transaction.commit(ended))\n'

export const appMutations: readonly Mutation[] = [
  {
    name: 'retry-sees-row',
    what: 'A retry is answered as soon as the row of its key is seen.',
    breaks: 'docs/explanation/safety.md, step 8: a retry of an unknown write makes a quorum commit of its own',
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
    // A primary that was cut off answers from the rows that it has.
    namedBy: ['no-loss', 'epoch-order'],
    draw: quorumOfThree,
  },
  {
    name: 'retry-after-first-commit',
    what: "A retry is answered as soon as its row is seen and the epoch's first commit has its quorum.",
    breaks: 'docs/explanation/safety.md, step 8: a retry of an unknown write makes a quorum commit of its own',
    patches: [
      {
        file: shop,
        before: beforeCommit,
        after: `    if (!isNew && postgres.seenEpoch.epoch === epoch) {
      transaction.end()
      return answer(committed(isNew))
    }
${beforeCommit}`,
      },
    ],
    // A primary that was cut off answers from the rows that it has.
    namedBy: ['no-loss', 'epoch-order'],
    draw: quorumOfThree,
  },
  {
    name: 'unconfirmed-acked',
    what: 'A commit whose wait for the standbys was cancelled is acknowledged.',
    breaks: 'docs/explanation/safety.md, step 8: only a commit with its quorum is acked',
    patches: [{ file: shop, before: "end === 'confirmed'", after: "end !== 'broken'" }],
    namedBy: ['no-loss'],
    draw: quorumOfThree,
  },
  {
    name: 'permit-across-machines',
    what: "A permit ends by the controller's clock, read on the app's machine.",
    breaks: 'docs/explanation/safety.md, commit: async: no monotonic clocks of two machines are compared',
    patches: [
      {
        file: 'orchestrator/controller/core/holder.ts',
        before: "kind: 'permit', promotion, request: last.request, validForMs })",
        after:
          "kind: 'permit', promotion, request: { ...last.request, atNs: String(BigInt(Math.round(last.receivedMs * 1e6))) }, validForMs })",
      },
    ],
    // A clock that is ahead keeps a permit alive, one that is behind never lets one begin.
    namedBy: ['epoch-order', 'loss-gate', 'comes-back'],
    draw: async,
  },
  {
    name: 'wall-clock',
    what: 'Permits and leases are measured by the wall clock, which can be set.',
    breaks: "docs/explanation/safety.md, commit: async: a permit's time is monotonic",
    patches: [
      {
        file: 'simulation/clocks.ts',
        before: 'nowMs * this.rate(site)\n',
        after: 'nowMs * this.rate(site) + (this.#jumps[site] ?? 0)\n',
      },
    ],
    // Set back, it keeps a permit alive, or shortens a loss window; between two of which one was set forward no permit is ever valid.
    namedBy: ['epoch-order', 'loss-gate', 'comes-back'],
    draw: async,
  },
  {
    name: 'steered-before-promoted',
    what: 'The write region is published before the node is promoted.',
    breaks: 'docs/explanation/safety.md, step 7: nothing is steered before the first commit',
    patches: [
      {
        file: 'orchestrator/controller/core/fencing.ts',
        before: '  fenceByPromises,\n  type WeightedPromise,',
        after: '  fenceByPromises,\n  promotionFromCommit,\n  type WeightedPromise,',
      },
      {
        file: 'orchestrator/controller/core/fencing.ts',
        before: "  turn.effects.push({ kind: 'promote', fence, region: chosen.region, disk: chosen.disk, alone })\n",
        after: `  turn.effects.push({ kind: 'write-region', promotion: promotionFromCommit(fence, chosen.region, history) })
  turn.effects.push({ kind: 'promote', fence, region: chosen.region, disk: chosen.disk, alone })
`,
      },
    ],
    namedBy: ['effect-order'],
    draw: quorumOfThree,
  },
  {
    name: 'heard-alone',
    what: 'A controller judges a loss by what it has heard of the old primary itself, though others may have heard more.',
    breaks: 'docs/explanation/safety.md, commit: async: a loss is measured by what any reachable controller has heard',
    patches: [{ file: 'orchestrator/controller/core/tell.ts', before: 'tellWal(state, now)', after: 'null' }],
    namedBy: ['loss-gate'],
    draw: async,
  },
  {
    name: 'fence-says-yes',
    what: 'The fence device confirms a cut that it has not made.',
    breaks: 'docs/explanation/safety.md, commit: async: only a confirmed fence counts',
    patches: [
      {
        file: 'simulation/models/fence-device.ts',
        before: "if (kind === 'fence') this.#cut(region, epoch, network)\n      else this.clear(region, network)",
        after: "if (kind === 'unfence') this.clear(region, network)",
      },
    ],
    namedBy: ['epoch-order'],
    draw: async,
  },
  {
    name: 'outbox-local',
    what: 'A row of the outbox is done as soon as the local Kafka has its event.',
    breaks: "docs/explanation/safety.md, step 9: a row is done once every region's bridge is past it",
    patches: [
      {
        file: 'services/gate/core/confirmations.ts',
        before: 'const open = this.#batches.findIndex((batch) => !this.#isEverywhere(batch))',
        after: 'const open = -1',
      },
    ],
    namedBy: ['events'],
    draw: quorumOfThree,
  },
  {
    name: 'unconfirmed-sent',
    what: 'An event is sent as soon as its order can be seen, whether or not the quorum has it.',
    breaks: 'docs/explanation/safety.md, step 9: no event is sent of a row without its quorum',
    patches: [
      {
        file: 'services/gate/core/relay-steps.ts',
        before: "if (this.#facts.commit === 'async') return true",
        after: "if (flushed !== '') return true",
      },
    ],
    namedBy: ['no-phantom'],
    draw: quorumOfThree,
  },
  {
    name: 'own-not-brought-back',
    what: 'A Kafka that was lost is filled with what was born in each other region, and not with what was born in its own.',
    breaks: 'docs/explanation/safety.md, step 9: a lost Kafka is filled from the others',
    patches: [
      {
        file: 'services/bridge/core/copy-rules.ts',
        before: 'if (known.isHistory && origin !== undefined)',
        after: 'if (known.isHistory && origin === source)',
      },
    ],
    namedBy: ['events'],
    draw: quorumOfThree,
  },
  {
    name: 'copies-not-refilled',
    what: "A lost Kafka is filled without the other regions' partitions of copies.",
    breaks: 'docs/explanation/safety.md, step 9: a lost Kafka is filled from the others',
    patches: [
      {
        file: 'services/bridge/core/copy-rules.ts',
        before: 'if (!isHistory(checkpoint, copiesPartition, offsets.get(copiesPartition) ?? 0)) ',
        after: '',
      },
    ],
    namedBy: ['events'],
    draw: quorumOfThree,
  },
]
