// The parts of `app-recovery` for a store that not every request needs.
import { countMisses } from '#harness/measure/history/downtime.ts'
import type { ClientOperation } from '#harness/measure/history/operations.ts'
import { percentile } from '#harness/measure/incidents/service.ts'
import type { Drill } from '#harness/measure/measure.ts'
import { findStoreUsers } from '#harness/measure/services/store-users.ts'
import type { FaultRecord } from '#schema/journal.ts'
import { isWithin, sinceMs, type Span, spanSince } from '#schema/nanoseconds.ts'
import { formatCount, formatMs } from '#schema/values.ts'
import { fail, type Outcome, pass, tooMany, unknown } from '../rule.ts'

/** At a low rate, those of two seconds suffice. */
const minRequests = 10

const latencyOf = ({ intendedMs, doneMs }: ClientOperation): number => doneMs - intendedMs

function requestsIn({ context }: Drill, span: Span): readonly ClientOperation[] {
  return context.operations.filter(({ intendedMs, shed }) => !shed && isWithin(intendedMs, span))
}

/** Describes why the traffic does not show that the fault tested the app; null if it does. */
export function findTrafficDoubt({ context }: Drill, fault: FaultRecord): string | null {
  const { service: store, isOptional } = fault.store!
  const users = findStoreUsers(context.record, fault)
  if (users === null) return `the traffic to ${store} could not be counted`
  if (users.length === 0)
    return `${store} was not tested: the workload does not reach it; add a request that does, or remove it from "stores"`
  const stopped = users.flatMap(({ service, hasResumed }) => (hasResumed ? [] : service))
  return isOptional || stopped.length === 0 ? null : `${stopped.join(', ')} did not use ${store} again`
}

/** Null if the requests in the span meet the steady-state hypothesis. */
function findDisruption(drill: Drill, span: Span, when: string): Outcome | null {
  const { successRate, p99Ms } = drill.context.thresholds
  const requests = requestsIn(drill, span)
  const failed = requests.filter(({ outcome }) => outcome !== 'ok')
  const slow = requests.filter((request) => request.outcome === 'ok' && latencyOf(request) > p99Ms)
  for (const [bad, ratio, verb] of [
    [failed, 1 - successRate, 'failed'],
    [slow, 0.01, `took over ${formatMs(p99Ms)}`],
  ] as const) {
    const allowed = Math.floor(ratio * requests.length + 1e-6)
    if (bad.length > allowed)
      return fail(`${bad.length} of ${requests.length} requests ${verb} ${when}`, [tooMany(bad, allowed, span)])
  }
  const misses = countMisses(drill.context, span)
  return misses === 0 ? null : fail(`${formatCount(misses, 'read')} missed existing keys ${when}`)
}

/** Service must continue while an optional store is down, and when it returns. */
export function judgeOptionalStore(drill: Drill, fault: FaultRecord): Outcome {
  const { record, load, thresholds } = drill.context
  const store = fault.store!.service
  const down = spanSince(record.originNs, { fromNs: fault.firstNs, toNs: fault.availableNs! })
  const laterFaultsMs = record.faults
    .map(({ firstNs }) => sinceMs(record.originNs, firstNs))
    .filter((atMs) => atMs > down.toMs)
  const back = { fromMs: down.toMs, toMs: Math.min(load.toMs, ...laterFaultsMs) }
  const disruption =
    findDisruption(drill, down, `while ${store} was down`) ?? findDisruption(drill, back, `after ${store} returned`)
  if (disruption !== null) return disruption
  const doubt = findTrafficDoubt(drill, fault)
  if (doubt !== null) return unknown(doubt)
  // A later request is in time even if it waits for the store's return.
  const patienceMs = Math.min(thresholds.p99Ms, record.runbook.load.timeout)
  const needed = Math.min(minRequests, 2 * record.runbook.load.rate)
  if (requestsIn(drill, { ...down, toMs: down.toMs - patienceMs }).length < needed)
    return unknown(
      `too few requests could have waited ${formatMs(patienceMs)} for ${store}; raise downtime or load.rate`,
    )
  return pass(
    `kept serving without ${store}, p99 ${formatMs(percentile(requestsIn(drill, down).map(latencyOf), 0.99))}`,
  )
}
