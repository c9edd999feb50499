// Tells a case at rest that the data of region a must appear in the twins.
import type { ComposeWorld } from '#compose/health.ts'
import type { Definition } from '#compose/load/definition.ts'
import type { Recovery } from '#compose/state/recovery.ts'
import type { Instance } from '#compose/topology.ts'
import { RegionOperator } from '../operator/operator.ts'
import { ReplicatedStore } from '../operator/replicas.ts'
import { regionA, regionB } from '../topology.ts'
import { observeTransfer } from './transfers.ts'

export function failoverOf(world: ComposeWorld, definition: Definition, signal: AbortSignal): Recovery {
  const { secondRegion, instances } = world.topology
  const plan = secondRegion!
  const isInLostRegion = ({ site }: Instance): boolean => site === regionA
  return {
    hasMergedFiles: plan.pattern === 'one-writer',
    isInLostRegion,
    makeCurrent: () => new RegionOperator(world, definition, { signal, report: () => {} }).makeStandbyCurrent(),
    successorOf: ({ source, replica }) =>
      instances.find((twin) => twin.duplicateOf === source && twin.replica === replica),
    async areStoresReady() {
      const transfers = plan.replicated.map((name) => {
        const store = new ReplicatedStore(world, definition, name, signal)
        return observeTransfer(plan, store, { region: regionB, isFailover: true })
      })
      return (await Promise.all(transfers)).every((transfer) => 'hasTakenOver' in transfer && transfer.hasTakenOver)
    },
  }
}
