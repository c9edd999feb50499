// Each workload defines data loss and its own checks. testbed/client/ generates its operations.
import type { Check } from '#protocol/journal.ts'
import type { WorkloadName } from '#protocol/workload.ts'
import type { History } from '#harness/measure/history/history.ts'
import { identityOf, type AckedWrite } from '#harness/measure/history/operations.ts'
import type { FinalReads } from '#harness/measure/record/record.ts'
import { checkZeroCount, countOrLowerBound } from '#harness/runbook/objectives.ts'
import { checkCounterTotals } from './counters.ts'

interface Workload {
  /** Selects the lost writes, in the same order; null if the final reads cannot decide. */
  readonly lostWrites: (acks: readonly AckedWrite[], reads: FinalReads) => readonly AckedWrite[] | null
  /** Keys of writes that took effect although they were reported as failed; null if the final reads cannot decide. */
  readonly appliedRejections: (history: History) => readonly string[] | null
  readonly checks: (history: History) => readonly Check[]
}

/** Every write adds a new key, so exactly the executed writes must be present at the end. */
const set: Workload = {
  lostWrites(acks, reads) {
    const present = reads.primary?.ids ?? reads.primary?.keys
    return present === undefined ? null : acks.filter((ack) => !present.has(identityOf(ack, reads)))
  },
  appliedRejections({ operations, record }) {
    const { primary } = record.finalReads
    const rejected = operations.filter(({ kind, outcome }) => kind === 'write' && outcome === 'failed')
    return primary === null ? null : rejected.map(({ key }) => key).filter((key) => primary.keys.has(key))
  },
  checks(history) {
    const applied = countOrLowerBound(history.missing, set.appliedRejections(history)?.length ?? null)
    return [checkZeroCount('no rejected write applied', applied, 'rejected writes that were applied')]
  },
}

export const workloads: Readonly<Record<WorkloadName, Workload>> = {
  set,
  counter: { ...set, checks: (history) => [checkCounterTotals(history), ...set.checks(history)] },
}
