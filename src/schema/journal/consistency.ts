// The results of the consistency checkers. docs/reference/workloads.md defines each anomaly.
import { z } from 'zod'
import { entryName } from '../names.ts'
import type { SharedWorkloadName } from '../load/workload.ts'

export const lostUpdateKinds = ['concurrent-write-won', 'earlier-write-won', 'causal-order-violated'] as const
export const anomalyKinds = [
  ...lostUpdateKinds,
  'missing-writes',
  'lost-increments',
  'duplicated-writes',
  'resurrected-elements',
  'broken-totals',
  'unexpected-values',
  'diverged-keys',
  'siblings',
  'stale-reads',
  'read-your-writes',
  'monotonic-reads',
] as const
export type AnomalyKind = (typeof anomalyKinds)[number]

type KindsByWorkload = Readonly<Record<SharedWorkloadName, readonly AnomalyKind[]>>
/** The kinds that count as lost updates. */
export const lossKindsOf: KindsByWorkload = {
  register: [...lostUpdateKinds, 'missing-writes'],
  counter: ['lost-increments'],
  'or-set': ['missing-writes', 'resurrected-elements'],
  bank: ['missing-writes'],
}
const valueKindsOf: KindsByWorkload = {
  register: ['siblings'],
  counter: ['duplicated-writes'],
  'or-set': ['duplicated-writes'],
  bank: ['duplicated-writes', 'broken-totals'],
}
export const readKinds: readonly AnomalyKind[] = ['stale-reads', 'read-your-writes', 'monotonic-reads']

/** The kinds of anomaly that a workload can reveal. */
export function anomalyKindsOf(workload: SharedWorkloadName): readonly AnomalyKind[] {
  const own = [...lossKindsOf[workload], ...valueKindsOf[workload], ...readKinds, 'unexpected-values', 'diverged-keys']
  return anomalyKinds.filter((kind) => own.includes(kind))
}

/** One operation in an anomaly's timeline. Times are in ms since the drill's origin, and null for a final read. */
const timelineEntry = z.object({
  actor: z.string(),
  text: z.string(),
  sentMs: z.number().nullable(),
  doneMs: z.number().nullable(),
})

export const anomaly = z.object({
  kind: z.enum(anomalyKinds),
  key: z.string(),
  summary: z.string(),
  timeline: z.array(timelineEntry),
})
export type Anomaly = z.infer<typeof anomaly>

/** `count` cases are proven. `reason` explains why there may be more; it is null if the count is exact. */
const tally = z.object({ count: z.number(), reason: z.string().nullable() })

export const linearizability = z.object({
  /** Null if the check timed out or could not run. */
  isLinearizable: z.boolean().nullable(),
  reason: z.string(),
  /** The file with Porcupine's visualization, relative to the drill folder. */
  visualization: entryName.nullable(),
})
export type Linearizability = z.infer<typeof linearizability>

export const consistency = z.object({
  /** The count of each kind of anomaly that applies to the workload. */
  counts: z.partialRecord(z.enum(anomalyKinds), tally),
  /** Acknowledged writes that had no lasting effect and were not legitimately overwritten, of all kinds. */
  lostUpdates: tally,
  /** The numbers of successful writes and reads, and of writes that a later write legitimately overwrote. */
  writes: z.number(),
  reads: z.number(),
  overwritten: z.number(),
  staleAgeMs: z.object({ median: z.number(), p99: z.number(), max: z.number() }).nullable(),
  /** The longest time from a heal until reads reflected all earlier writes; null without a heal. It began at `fromMs`. */
  convergence: z
    .object({ fromMs: z.number(), minMs: z.number(), maxMs: z.number().nullable(), reason: z.string().nullable() })
    .nullable(),
  /** The first few of each kind. anomalies.ndjson has all of them. */
  examples: z.array(anomaly),
  linearizability: linearizability.optional(),
})
export type Consistency = z.infer<typeof consistency>

/** Results that only a stack can measure, such as its conflict log. Reports display them as they are. */
export const resultTable = z.object({
  title: z.string(),
  note: z.string(),
  /** Set if the terminal's short summary also shows the table. */
  isInSummary: z.boolean().optional(),
  columns: z.array(z.string()),
  rows: z.array(z.array(z.union([z.string(), z.number()]))),
})
export type ResultTable = z.infer<typeof resultTable>
