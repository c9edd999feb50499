// Mutations of the recovery window and of its repair.
import { cold, type Mutation } from './mutation.ts'

const lineage = 'services/objects/core/lineage.ts'
const common = { breaks: 'contributing/protocol.md#backups', scheduleOptions: cold }

export const archiveMutations: readonly Mutation[] = [
  {
    ...common,
    name: 'window-ignores-gaps',
    what: 'The recovery window extends over missing WAL segments.',
    patches: [{ file: lineage, before: 'number * segmentBytes !== nextLsn', after: 'chains.length === 0' }],
    namedBy: ['window'],
  },
  {
    ...common,
    name: 'wal-beyond-fork',
    what: "The recovery window includes an old primary's WAL beyond the fork.",
    patches: [{ file: lineage, before: 'chain.endLsn, found.timeline.endLsn)', after: 'chain.endLsn)' }],
    namedBy: ['window'],
  },
  {
    ...common,
    name: 'gap-not-repaired',
    what: 'The primary takes no new backup when a lost segment is no longer in pg_wal.',
    patches: [{ file: 'orchestrator/agent/core/archiving.ts', before: 'if (needsRepair &&', after: 'if (false &&' }],
    namedBy: ['window', 'as-fresh'],
  },
]
