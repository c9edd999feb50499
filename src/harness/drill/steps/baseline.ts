// The time under load before the first fault: it must reach a steady state, and shows whether the load is of any use.
import { hasTimedOut, toClientOperation } from '#harness/measure/history/operations.ts'
import { policy } from '#harness/policy.ts'
import { loadTargetOf, waitLimitMs } from '#harness/registry.ts'
import { type Target, targetName } from '#schema/service.ts'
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
  const recent = endedSince(nowNs - BigInt(2 * policy.windowMs * 1e6))
    .filter(({ shed }) => !shed)
    .map((line) => toClientOperation(line, nowNs))
  const timeouts = recent.filter((operation) => hasTimedOut(operation, timeout))
  const isLasting = timeouts.some(({ doneMs }) => doneMs < -policy.windowMs)
  if (!isLasting || timeouts.length < Math.max(policy.minWindowOperations, overloadedRatio * recent.length)) return []
  return [
    `the app cannot carry ${rate} requests/s: without any fault, ${timeouts.length} of the last ${recent.length} timed out after ${formatMs(timeout)}. Lower load.rate`,
  ]
}

export function describeUnreachedStore({ service }: Target): string {
  return `the check does not query ${service} every time, so it may miss an outage; use another URL`
}

/** @returns why no fault may follow, or null. @throws Interrupted */
export async function waitForBaseline(
  context: StepsContext,
  events: AwaitedEvents,
  signal: AbortSignal,
  note: Note,
  waits: Pick<AwaitedEvents, 'missingForBaseline'> = events,
): Promise<string | null> {
  const { topology } = context.world
  let overload: string | undefined
  const isOverloaded = async (): Promise<boolean> => {
    if (loadTargetOf(topology) === 'app') [overload] = await events.missingForSteadyState(null, describeOverload)
    return overload !== undefined
  }
  const withinMs = waitLimitMs(topology, 'steady', steadyWithinMs)
  const missing = await waitUntil(() => waits.missingForBaseline(), withinMs, signal, note, undefined, isOverloaded)
  if (overload !== undefined) await context.collector.note('overloaded', overload)
  if (missing.length > 0) return overload ?? `no steady state before the first fault: ${missing.join('; ')}`
  const { unreachedStore: store, collector } = context
  if (store !== undefined)
    await collector.note('store-unreached', describeUnreachedStore(store), {
      targets: [targetName(store), `region ${store.site}`, 'all regions'],
    })
  return null
}
