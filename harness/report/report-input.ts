// Inputs of a report: the journal, aggregated operations, timeline events and samples.
import type { Journal } from '#protocol/journal.ts'
import type { Operation } from '#protocol/operation.ts'
import type { Sample } from '#protocol/sample.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'
import { nameOfWrite } from '#harness/measure/history/operations.ts'
import type { IntegrityResult } from '#harness/record/drill-manifest.ts'
import { stackOf } from '#harness/registry.ts'
import { lostIds } from './format-metrics.ts'
import { type LoadStats, LoadTally } from './load-stats.ts'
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

/** A stack's additions to report.html. Only `html` is inserted without escaping. */
export interface ReportAdditions {
  /** Replaces the stack's label in the header. */
  readonly label?: string
  readonly notices?: readonly string[]
  /** Shown below the load chart. Empty ones are omitted. */
  readonly sections?: readonly { readonly id: string; readonly title: string; readonly html: string }[]
  /** Replaces the list of lost writes. `checked` describes the data in each store. */
  readonly losses?: {
    readonly title: string
    readonly checked: Readonly<Record<string, string>>
    readonly html: string
  }
  readonly topologyNote?: string
  /** The regions that have a replica. Default: those that appear in a sample. */
  readonly replicas?: readonly string[]
  /** Kinds of event to include in the short timeline. */
  readonly keyEvents?: readonly string[]
}

export interface ReportInput extends ReportData {
  readonly load: LoadStats
  /** The lost writes that the journal lists by key. */
  readonly lostWrites: ReadonlyMap<string, Operation>
  readonly additions: ReportAdditions
}

/** @throws EnvironmentError if the operations file cannot be read */
export async function reportInput({ operations, ...data }: RawReport): Promise<ReportInput> {
  const tally = new LoadTally(
    data.journal,
    topologySnapshots(data.journal, data.samples).map(({ atNs }) => atNs),
  )
  const { journal, events, samples, integrity } = data
  const lostKeys = new Set(lostIds(journal))
  const lostWrites = new Map<string, Operation>()
  for await (const each of operations) {
    if (!each.probe) tally.add(each)
    const name = nameOfWrite(each)
    if (each.kind === 'write' && each.outcome === 'ok' && lostKeys.has(name)) lostWrites.set(name, each)
  }
  const input = { journal, events, samples, integrity, load: tally.result(), lostWrites, additions: {} }
  return { ...input, additions: (await stackOf(journal.topology).report?.(input)) ?? {} }
}
