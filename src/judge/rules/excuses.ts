// Causes other than the system under test that can explain a failure. They never change a metric.
import { isWithin, sinceMs, type Span, spanSince, touches } from '#schema/nanoseconds.ts'
import { isTimeout, tooManyRequests } from '#schema/load/operation.ts'
import { formatMs } from '#schema/values.ts'
import { isHostLoss } from '#schema/journal/journal.ts'
import { memoize } from '#util/memoize.ts'
import { describeExternalFault } from '../measure/format.ts'
import { faultSpans } from '../measure/history/fault-spans.ts'
import { inFlightDuring } from '../measure/history/in-flight.ts'
import type { ClientOperation } from '../measure/history/operations.ts'
import { failsAfterServing, isOutageExplained } from '../measure/incidents/breakdowns.ts'
import type { Drill } from '../measure/measure.ts'
import type { DrillRecord } from '../measure/record.ts'
import { reduceLoadHint } from '../measure/uncertainty/starvation.ts'
import { policy } from '../policy.ts'
import type { Excuse, Miss } from './rule.ts'

/** The scheduled times of the requests that the app's rate limit rejected. */
const rateLimitedTimesOf = memoize(({ operations, originNs }: DrillRecord): ReadonlySet<number> => {
  const rejected = operations.filter(({ status }) => status === tooManyRequests)
  return new Set(rejected.map(({ intendedNs }) => sinceMs(originNs, intendedNs)))
})

interface ExcuseDefinition {
  readonly summary: string
  /** Describes the evidence if this cause can explain the miss; otherwise returns null. */
  explain(miss: Miss, drill: Drill): string | null
}

/**
 * Excuses an outage if only new connections failed while the Docker daemon was stalled. The daemon resolves the name
 * for each new connection, and the `cpu` measurements do not include it.
 */
function explainStalledDns({ evidence, operations, originNs, runbook }: DrillRecord, span: Span): string | null {
  const { unmonitoredMs = 0 } = evidence
  if (unmonitoredMs <= policy.maxUnmonitoredMs) return null
  const failed = operations.filter(
    ({ outcome, intendedNs }) => outcome !== 'ok' && isWithin(sinceMs(originNs, intendedNs), span),
  )
  const unconnected = failed.filter(
    ({ sentNs, intendedNs, doneNs }) =>
      sentNs === null && isTimeout(sinceMs(BigInt(intendedNs), doneNs), runbook.load.timeout),
  )
  if (unconnected.length === 0 || failed.length - unconnected.length >= policy.minFailures) return null
  return `only new connections failed, and Docker, which resolves their names, stalled for ${formatMs(unmonitoredMs)}: ${reduceLoadHint}`
}

/** Excuses the overdue part of an outage. Requests may fail at once while a starved server starts or is promoted. */
function explainLateRecovery({ context, starvation }: Drill, overdue: Span): string | null {
  const isStarved = (operation: ClientOperation): boolean =>
    starvation.explains(operation) || starvation.followsOverload(operation)
  return isOutageExplained(context, overdue, isStarved) ? starvation.excuse(overdue, 0) : null
}

export function describeExemptAccount(account: string): string {
  return `the app connects as ${account}, which a real read_only does not stop, so its writes to the old primary would be lost; use an account without administrative privileges`
}

function explainUntrueDemotion(record: DrillRecord, span: Span): string | null {
  const overlapping = faultSpans(record).filter((active) => touches(active, span))
  for (const { fault } of overlapping) {
    const { exemptAccount, hasUntrueRole } = fault.demotionDoubts ?? {}
    if (exemptAccount !== undefined) return describeExemptAccount(exemptAccount)
    if (hasUntrueRole)
      return 'the app asked the server for its role, and the emulation gave an untrue answer; test this check in a real failover'
  }
  return null
}

export const excuses: Readonly<Record<Excuse, ExcuseDefinition>> = {
  'outside-fault': {
    summary:
      'A fault that the runbook did not ask for was active or had just ended: one from outside, such as `docker pause`, or an emulated demotion that treated the app otherwise than a real one would.',
    explain(miss, { context: { record } }) {
      const certainMs = (miss.kind === 'delay' ? miss.certainMs : undefined) ?? Infinity
      const details = faultSpans(record)
        .filter(({ fault, fromMs }) => fault.outside && (!isHostLoss(fault) || fromMs <= certainMs))
        .filter(({ fromMs, toMs }) => fromMs <= miss.toMs && toMs + policy.stableRecoveryMs >= miss.fromMs)
        .map(({ fault }) => describeExternalFault(record, fault))
      return details.length === 0
        ? explainUntrueDemotion(record, miss)
        : `with external interference: ${details.join('; ')}`
    },
  },

  stall: {
    summary:
      'The machine or the WAN, which carries all client traffic, stalled. For a time limit, the stall must cover the excess.',
    explain(miss, { context: { record } }) {
      const lengthsMs = record.stalls
        .filter(({ part, kind }) => part !== 'harness' && kind !== 'clock-step')
        .map((stall) => spanSince(record.originNs, stall))
        .filter((stall) => touches(stall, miss))
        .map(({ fromMs, toMs }) => toMs - fromMs)
      const totalMs = lengthsMs.reduce((sum, ms) => sum + ms, 0)
      if (lengthsMs.length === 0 || (miss.kind === 'delay' && totalMs < miss.excessMs)) return null
      return `the machine or the WAN stalled for ${formatMs(totalMs)} during this period`
    },
  },

  cpu: {
    summary:
      'Other programs made a container wait for a CPU long enough to explain the excess. This excuses slow requests, timeouts and a late recovery, but never an instant error, a loss or a crash.',
    explain(miss, drill) {
      const { context, starvation } = drill
      if (miss.kind === 'delay') {
        const overdue = { fromMs: miss.toMs - miss.excessMs, toMs: miss.toMs }
        if (miss.outage?.isOngoing && failsAfterServing(context, overdue)) return null
        // Short waits can keep requests slow for much longer than their sum.
        return starvation.excuse(miss, miss.excessMs) ?? (miss.outage ? explainLateRecovery(drill, overdue) : null)
      }
      if (miss.kind === 'outage') {
        if (isOutageExplained(context, miss, (operation) => starvation.explains(operation)))
          return `CPU starvation can explain its slow requests and timeouts: ${reduceLoadHint}`
        return explainStalledDns(context.record, miss)
      }
      if (miss.kind === 'event') return null
      const remaining = miss.operations.filter((operation) => !starvation.explains(operation))
      if (!miss.isTolerable(remaining)) return null
      return `CPU starvation can explain ${miss.operations.length - remaining.length} of them: ${reduceLoadHint}`
    },
  },

  'rate-limit': {
    summary: 'The requests that failed were answered with status 429.',
    explain(miss, { context: { record, operations } }) {
      if (miss.kind === 'event') return null
      const rejectedMs = rateLimitedTimesOf(record)
      // A fault may have begun an outage that the rate limit then prolonged, so examine only the end of the miss.
      const overdue = {
        ...miss,
        fromMs: Math.max(miss.fromMs, miss.toMs - (miss.kind === 'delay' ? miss.excessMs : policy.windowMs)),
      }
      const failed =
        miss.kind === 'operations'
          ? miss.operations
          : inFlightDuring(operations, overdue).filter(
              ({ outcome, intendedMs }) => outcome !== 'ok' && isWithin(intendedMs, overdue),
            )
      const remaining = failed.filter(({ intendedMs }) => !rejectedMs.has(intendedMs))
      const isExplained = miss.kind === 'operations' ? miss.isTolerable(remaining) : remaining.length === 0
      if (!isExplained || remaining.length === failed.length) return null
      return 'the app limited the request rate (status 429); raise its limit, or lower --rate'
    },
  },

  'host-loss': {
    summary: 'A Docker host had been lost unexpectedly before the failure.',
    explain(miss, { context: { record } }) {
      const loss = record.faults.find((fault) => isHostLoss(fault) && fault.outside)
      const certainMs = (miss.kind === 'delay' ? miss.certainMs : undefined) ?? miss.fromMs
      if (loss === undefined || sinceMs(record.originNs, loss.firstNs) > certainMs) return null
      return `host ${loss.target} had been lost`
    },
  },
}

/** The evidence of the first of these excuses that explains the miss; null if none does. */
export function findExcuse(accepted: readonly Excuse[], miss: Miss, drill: Drill): string | null {
  return accepted.map((name) => excuses[name].explain(miss, drill)).find((evidence) => evidence !== null) ?? null
}
