// Checks the history of a shared workload. contributing/workloads.md defines the results.
import {
  type Anomaly,
  type AnomalyKind,
  anomalyKindsOf,
  type Consistency,
  lossKindsOf,
  lostUpdateKinds,
  readKinds,
} from '#schema/journal/consistency.ts'
import type { ReadValue, SharedWorkloadName } from '#schema/load/workload.ts'
import { type ClientOperation, isAcked } from '../history/operations.ts'
import { percentile } from '../incidents/windows.ts'
import { checkKey } from './check-key.ts'
import { type Heal, measureConvergence } from './convergence.ts'
import type { Finding, KeyHistory, Model, Read } from './model.ts'
import { orSetModel } from './or-set.ts'
import { RegisterModel } from './register.ts'
import { toAnomaly } from './timeline.ts'
import { bankModel, counterModel } from './totals.ts'

export interface ConsistencyInput {
  readonly workload: SharedWorkloadName
  /** Every operation that the clients sent, in any order. */
  readonly operations: readonly ClientOperation[]
  /** The final values by replica and key; null for a replica that could not be read. */
  readonly replicas: ReadonlyMap<string, ReadonlyMap<string, ReadValue> | null> | undefined
  readonly heals: readonly Heal[]
  /** The reason why `operations` is incomplete, or null. */
  readonly missing: string | null
}

export interface ConsistencyResult {
  readonly consistency: Consistency
  readonly anomalies: readonly Anomaly[]
  /** Writes that are on no replica, sorted by `doneMs`; null if the final reads cannot decide. */
  readonly lost: readonly ClientOperation[] | null
  /** Puts that were discarded in a conflict with another put, sorted by `doneMs`. */
  readonly conflicts: readonly ClientOperation[]
}

const models: Readonly<Record<SharedWorkloadName, (history: KeyHistory) => Model>> = {
  register: (history) => new RegisterModel(history),
  counter: counterModel,
  'or-set': orSetModel,
  bank: bankModel,
}
const conflictKinds: readonly AnomalyKind[] = lostUpdateKinds
const examplesPerKind = 3

/** Reports only proven anomalies. The time is linear in the number of operations, because each key has few writes. */
export function checkConsistency(input: ConsistencyInput): ConsistencyResult {
  const { workload, operations, heals, missing } = input
  const sorted = operations.toSorted((left, right) => left.sentMs - right.sentMs)
  const keys = [...Map.groupBy(sorted, ({ key }) => key)].map(([key, ofKey]) => {
    const { history, unreadable } = historyOf(key, ofKey, input)
    const result = checkKey(history, models[workload](history), unreadable)
    const losses = result.fates.flatMap(({ fate }) => (typeof fate === 'object' && 'kind' in fate ? fate : []))
    const findings = [...losses, ...divergence(history, workload), ...result.findings]
    return { ...result, unreadable, anomalies: findings.map((finding) => toAnomaly(key, finding)) }
  })
  const anomalies = keys.flatMap((key) => key.anomalies)
  const byKind = Map.groupBy(anomalies, ({ kind }) => kind)
  const samples = keys.flatMap((key) => key.samples)
  const fates = keys.flatMap((key) => key.fates).sort((left, right) => left.write.doneMs - right.write.doneMs)
  const unreadable = keys.find((key) => key.unreadable !== null)?.unreadable ?? null

  const [lost, conflicts, doubts] = [[] as ClientOperation[], [] as ClientOperation[], new Set<string>()]
  for (const { write, fate } of fates) {
    if (typeof fate === 'string') continue
    if ('doubt' in fate) doubts.add(fate.doubt)
    else if (conflictKinds.includes(fate.kind)) conflicts.push(write)
    else lost.push(write)
  }
  const doubt = [...doubts].join('; ') || null
  const reasonFor = (kind: AnomalyKind): string | null =>
    missing ?? (lossKindsOf[workload].includes(kind) ? doubt : readKinds.includes(kind) ? null : unreadable)
  const kinds = anomalyKindsOf(workload)
  const diverged = byKind.has('diverged-keys') ? 'the replicas still differed in the final reads' : null
  const acks = fates.map(({ write }) => write).filter(isAcked)
  const consistency: Consistency = {
    counts: Object.fromEntries(
      kinds.map((kind) => [kind, { count: byKind.get(kind)?.length ?? 0, reason: reasonFor(kind) }]),
    ),
    lostUpdates: { count: lost.length + conflicts.length, reason: missing ?? doubt },
    writes: acks.length,
    reads: samples.length,
    overwritten: fates.filter(({ fate }) => fate === 'overwritten').length,
    staleAgeMs: summarizeAges(keys.flatMap((key) => key.staleAgesMs)),
    convergence: measureConvergence(heals, samples, acks, diverged ?? missing ?? unreadable),
    examples: kinds.flatMap((kind) => byKind.get(kind)?.slice(0, examplesPerKind) ?? []),
  }
  // Unless a replica is unreadable, the only doubt about a put is whether it was overwritten or lost a conflict.
  const isUndecided = doubt !== null && (unreadable !== null || workload !== 'register')
  return { consistency, anomalies, lost: isUndecided ? null : lost, conflicts }
}

function historyOf(
  key: string,
  operations: readonly ClientOperation[],
  { replicas, missing }: ConsistencyInput,
): { readonly history: KeyHistory; readonly unreadable: string | null } {
  const toRead = (read: Omit<Read, 'values'>): Read => ({ ...read, values: [read.value as ReadValue].flat() })
  const writes = operations.filter(({ kind }) => kind === 'write')
  const reads = operations.filter(({ kind, outcome }) => kind === 'read' && outcome === 'ok').map(toRead)
  const finals: Read[] = []
  let unreadable = replicas?.size ? null : 'there are no final reads'
  for (const [area, values] of replicas ?? []) {
    const value = values?.get(key)
    if (value === undefined) unreadable = `replica ${area} could not be read`
    else finals.push(toRead({ area, value, node: null, outcome: 'ok', sentMs: Infinity, doneMs: Infinity }))
  }
  const history = { writes, reads, finals, isComplete: missing === null }
  return { history, unreadable: writes.length > 0 ? unreadable : null }
}

/** A replica's state, which is equal for replicas that agree. The order of the values matters only for balances. */
export function stateOf(workload: SharedWorkloadName, values: readonly (number | string)[]): string {
  return (workload === 'bank' ? values : values.map(String).sort()).join()
}

function divergence({ finals }: KeyHistory, workload: SharedWorkloadName): readonly Finding[] {
  const states = new Set(finals.map(({ values }) => stateOf(workload, values)))
  return states.size > 1 ? [{ kind: 'diverged-keys', summary: 'The final values differ.', steps: finals }] : []
}

function summarizeAges(agesMs: readonly number[]): Consistency['staleAgeMs'] {
  const at = (quantile: number): number => percentile(agesMs, quantile) ?? 0
  return agesMs.length === 0 ? null : { median: at(0.5), p99: at(0.99), max: at(1) }
}
