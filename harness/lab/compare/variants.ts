// Runs one drill on several variants of a system, such as different stacks, and extracts comparable metrics.
import { join } from 'node:path'
import type { DrillResult } from '#harness/drill/run-drill.ts'
import { distribution } from '#harness/report/distribution.ts'
import {
  formatFirstWrite,
  formatMetric,
  formatRestored,
  type FormattedMetric,
  storeLosses,
} from '#harness/report/format-metrics.ts'
import { busyMachineWarning } from '#harness/report/format.ts'
import { operationsOf } from '#harness/report/past-drill.ts'
import { formatMs } from '#harness/runbook/objectives.ts'
import type { LoadedRunbook } from '#harness/runbook/validate.ts'
import type { Journal, Verdict } from '#protocol/journal.ts'
import type { Operation } from '#protocol/operation.ts'
import { messageOf } from '#runtime/message-of.ts'

export type MetricKey = 'firstWriteMs' | 'restoredMs' | 'lost' | 'lostWindowMs' | 'splitBrain' | 'writeLatencyMs'
/** `why` is a caveat, or the reason why the value is unknown. Durations are in ms. */
export type Metric = FormattedMetric & { readonly value: number | null }

export interface VariantRun {
  readonly verdict: Verdict
  readonly notes: readonly string[]
  /** The report and the metrics are null if the drill did not run. */
  readonly report: string | null
  readonly metrics: Readonly<Record<MetricKey, Metric>> | null
  readonly hasMoreDataSets?: boolean
}

export interface Variant {
  readonly name: string
  readonly loaded: LoadedRunbook
  readonly runs: VariantRun[]
}

/** The median latency of the operations that succeeded before the first fault, including background faults. */
export function medianLatency(journal: Journal, wanted: Operation['kind'], operations: readonly Operation[]): Metric {
  const starts = [...journal.faults.map(({ firstNs }) => firstNs), ...journal.incidents.map(({ t0 }) => t0.ns)]
  const latencies: number[] = []
  for (const { kind, outcome, intendedNs, doneNs } of operations.filter(({ probe }) => !probe))
    if (kind === wanted && outcome === 'ok' && starts.every((ns) => BigInt(doneNs) < BigInt(ns)))
      latencies.push(Number(BigInt(doneNs) - BigInt(intendedNs)) / 1e6)
  const value = distribution(latencies)?.median ?? null
  if (value === null) return { value, text: 'unknown', why: `no ${wanted} was acknowledged before the first fault` }
  return { value, text: formatMs(value), why: null }
}

/** An error, such as a stack that fails to start, becomes a run with the verdict `unknown`. */
export async function measureRun(drill: () => Promise<DrillResult>): Promise<VariantRun> {
  try {
    const { journal, folder } = await drill()
    const { rto, verdict, objectives, checks } = journal
    const [store] = storeLosses(journal)
    const metric = (path: string, value: number | null = null, format?: typeof formatMs): Metric => ({
      value,
      ...formatMetric(journal, path, value, format),
    })
    const metrics = {
      firstWriteMs: { value: rto.firstWriteMs, ...formatFirstWrite(journal) },
      restoredMs: { value: rto.restoredMs, ...formatRestored(journal, 'rto', rto, true) },
      lost: metric(`rpo.${store?.name}.lostCount`, store?.lostCount),
      lostWindowMs: metric(`rpo.${store?.name}.windowMs`, store?.windowMs, formatMs),
      splitBrain: metric('splitBrain.count', journal.splitBrain.count),
      writeLatencyMs: medianLatency(journal, 'write', await Array.fromAsync(operationsOf(folder))),
    }
    const notes = [
      journal.interruption,
      ...objectives.map(({ name, status }) => (status === 'met' ? null : `objective ${name}: ${status}`)),
      ...checks.map(({ name, status, reason }) => (status === 'pass' ? null : `${name}: ${reason}`)),
      ...Object.values(metrics).map(({ text, why }) => (text.startsWith('unknown') ? why : null)),
      busyMachineWarning(journal),
    ]
    const [report, hasMoreDataSets] = [join(folder, 'report.html'), journal.dataSets !== undefined]
    return { verdict, notes: notes.filter((each) => each !== null), report, metrics, hasMoreDataSets }
  } catch (error) {
    return { verdict: 'unknown', notes: [messageOf(error)], report: null, metrics: null }
  }
}

/** Interleaves the variants, so that machine load affects them equally. Skips those whose first run broke. */
export function* schedule<V extends Variant>(
  variants: readonly V[],
  rounds: number,
  signal: AbortSignal,
): Generator<V> {
  for (let round = 0; round < rounds; round += 1)
    for (const each of variants) if (!signal.aborted && each.runs[0]?.report !== null) yield each
}

/** A variant without runs is `unknown`. */
export function verdictsOf({ runs }: Variant): readonly Verdict[] {
  return runs.length === 0 ? ['unknown'] : runs.map(({ verdict }) => verdict)
}
