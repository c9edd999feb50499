// Inputs of a report: the journal, aggregated operations, timeline events and samples.
import type { Journal } from '#protocol/journal.ts'
import type { Operation } from '#protocol/operation.ts'
import type { Sample } from '#protocol/sample.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'
import type { IntegrityResult } from '#measure/record/drill-manifest.ts'
import { LoadTally, type LoadStats } from './load-stats.ts'
import { topologySnapshots } from './topology-snapshots.ts'

interface ReportData {
  readonly journal: Journal
  /** In chronological order. */
  readonly events: readonly TimelineEvent[]
  readonly samples: readonly Sample[]
  readonly integrity: IntegrityResult
}

/** Report data before aggregation. `operations` is iterated once and not retained. */
export interface RawReport extends ReportData {
  readonly operations: Iterable<Operation> | AsyncIterable<Operation>
}

export interface ReportInput extends ReportData {
  readonly load: LoadStats
}

/** @throws EnvironmentError if the operations file cannot be read */
export async function reportInput({ operations, ...data }: RawReport): Promise<ReportInput> {
  const tally = new LoadTally(
    data.journal,
    topologySnapshots(data.journal, data.samples).map(({ atNs }) => atNs),
  )
  for await (const each of operations) tally.add(each)
  const { journal, events, samples, integrity } = data
  return { journal, events, samples, integrity, load: tally.result() }
}
