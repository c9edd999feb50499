// The measurements that only a stack can make. Every member is pure.
import type { Check, Journal } from '#protocol/journal.ts'
import type { Region } from '#protocol/sites.ts'
import type { Topology } from '#protocol/topology.ts'
import type { AckedWrite } from './history/operations.ts'
import type { Cause } from './incidents/causes.ts'
import type { PhaseEnds } from './metrics/phases.ts'
import type { DrillRecord } from './record.ts'
import type { DrillMetrics } from './uncertainty/uncertainty.ts'
import type { Reasons } from './verdict/reasons.ts'

export interface StackResults {
  readonly checks: readonly Check[]
  readonly journal: Pick<Journal, 'epochs' | 'falseFailovers' | 'duplicates' | 'duplicated' | 'divergent' | 'exports'>
}

export interface Analysis<T extends Topology = Topology> {
  /** The name of the data set that the journal's top-level metrics describe. */
  readonly firstDataSet: string
  /** The regions that have a copy of a store. */
  regionsWith(topology: T, store: string): readonly Region[]
  /** Services with a deliberate CPU limit, whose run-queue delay is no evidence of a busy machine. */
  throttledServices(topology: T): readonly string[]
  /** The stack guarantees that writes acked in this epoch or later survive; null if it guarantees nothing. */
  durableFromEpoch(topology: T, record: DrillRecord): number | null
  /** The phases of a failover up to the promotion, in place of `elect`. */
  phaseEnds(record: DrillRecord, cause: Cause, firstAck: AckedWrite): PhaseEnds
  results(topology: T, metrics: DrillMetrics, reasons: Reasons): StackResults
}
