// The time under load before the first fault: it must reach a steady state, and shows whether the load is of any use.
import { hasTimedOut, toClientOperation } from '#harness/measure/history/operations.ts'
import { minWindowOperations, windowMs } from '#harness/measure/incidents/service.ts'
import { bypassesStore } from '#harness/measure/services/store-users.ts'
import { describeStack, loadTargetOf, waitLimitMs, watchedServicesOf } from '#harness/registry.ts'
import { targetName } from '#schema/service.ts'
import { formatMs } from '#schema/values.ts'
import { waitUntil } from '#util/wait.ts'
import type { Note } from '../progress.ts'
import type { AwaitedEvents } from './awaited-events.ts'
import type { SteadyStateInput } from './steadiness.ts'
import type { StepsContext } from './steps-context.ts'

const steadyWithinMs = 30_000
const overloadedRatio = 0.9

/** Has one message if nearly all recent requests have timed out. More of them would only add to the backlog. */
export function describeOverload({
  endedSince,
  nowNs,
  runbook,
}: Pick<SteadyStateInput, 'endedSince' | 'nowNs' | 'runbook'>): readonly string[] {
  const { rate, timeout } = runbook.load
  const recent = endedSince(nowNs - BigInt(2 * windowMs * 1e6))
    .filter(({ shed }) => !shed)
    .map((line) => toClientOperation(line, nowNs))
  const timeouts = recent.filter((operation) => hasTimedOut(operation, timeout))
  const isLasting = timeouts.some(({ doneMs }) => doneMs < -windowMs)
  if (!isLasting || timeouts.length < Math.max(minWindowOperations, overloadedRatio * recent.length)) return []
  return [
    `the app cannot carry ${rate} requests/s: without any fault, ${timeouts.length} of the last ${recent.length} timed out after ${formatMs(timeout)}. Lower load.rate`,
  ]
}

/** A write that is read back has proven that it reaches a store. A check has not. */
async function reportUnreachedStore(context: StepsContext): Promise<void> {
  const { runbook, services, collector, progress } = context
  const { topology } = runbook
  const [store] = topology.managedStores ?? []
  if (store?.isOptional !== false || services === undefined || !describeStack(topology).isAvailabilityOnly) return
  const { traffic, originNs } = await services.readTraffic()
  const requests = collector.loads[0].operations.map((line) => toClientOperation(line, originNs))
  if (!bypassesStore(traffic, store.service, requests)) return
  const target = targetName(watchedServicesOf(topology).find(({ service }) => service === store.service)!)
  const message = `the check does not reach ${store.service}, so it cannot time an outage; use a URL that queries it`
  await collector.note('store-unreached', message, { target })
  if ((context.case?.position ?? 1) === 1) progress.announce?.(message)
}

/** @returns why no fault may follow, or null. @throws Interrupted */
export async function waitForBaseline(
  context: StepsContext,
  events: AwaitedEvents,
  signal: AbortSignal,
  note: Note,
): Promise<string | null> {
  const { topology } = context.world
  let overload: string | undefined
  const isOverloaded = async (): Promise<boolean> => {
    if (loadTargetOf(topology) === 'app') [overload] = await events.missingForSteadyState(null, describeOverload)
    return overload !== undefined
  }
  const withinMs = waitLimitMs(topology, 'steady', steadyWithinMs)
  const missing = await waitUntil(() => events.missingForBaseline(), withinMs, signal, note, undefined, isOverloaded)
  if (overload !== undefined) await context.collector.note('overloaded', overload)
  if (missing.length > 0) return overload ?? `no steady state before the first fault: ${missing.join('; ')}`
  await reportUnreachedStore(context)
  return null
}
