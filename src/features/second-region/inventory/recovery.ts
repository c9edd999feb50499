// Tells a case at rest that the data of region a must appear in the twins.
import type { ComposeWorld } from '#compose/health.ts'
import type { Definition } from '#compose/load/definition.ts'
import { type Recovery, waitForStore } from '#compose/state/recovery.ts'
import { ReplicatedStore } from '../operator/replicas.ts'
import { regionA, regionB } from '../topology.ts'
import { observeReplica } from './transfers.ts'

export function failoverOf(world: ComposeWorld, definition: Definition, signal: AbortSignal): Recovery {
  const { secondRegion, instances } = world.topology
  const { pattern, replicated } = secondRegion!
  const common: Omit<Recovery, 'areStoresReady'> = {
    hasMergedFiles: pattern === 'one-writer',
    isInLostRegion: ({ site }) => site === regionA,
    successorOf: ({ source, replica }) =>
      instances.find((twin) => twin.duplicateOf === source && twin.replica === replica),
  }
  // Only the comparison can show whether the steps have restored a backup.
  if (pattern === 'backup')
    return {
      ...common,
      mayRestoreLate: true,
      areStoresReady: async () => true,
      waitForStore: (server) => waitForStore(world, definition, server, signal),
    }
  return {
    ...common,
    async areStoresReady() {
      const stores = replicated.map((name) => new ReplicatedStore(world, definition, name, signal))
      const transfers = await Promise.all(stores.map((store) => observeReplica(store, regionB)))
      return transfers.every(({ hasTakenOver }) => hasTakenOver)
    },
  }
}
