// The time under load before the first fault: it must reach a steady state, and shows whether the load is of any use.
import { hasTimedOut, toClientOperation } from '#judge/measure/history/operations.ts'
import { policy } from '#judge/policy.ts'
import { loadTargetOf, waitLimitMs } from '#plugins/registry.ts'
import { type Target, targetName } from '#schema/topology/service.ts'
import { formatMs } from '#schema/values.ts'
import type { Note } from '#plugins/progress.ts'
import type { DataSetLoad } from '#observe/requests/data-set-load.ts'
import type { LiveJudge } from '../live-judge.ts'
import type { StepsContext } from './steps-context.ts'

const steadyWithinMs = 30_000
const overloadedRatio = 0.9

/** Has one message if nearly all recent requests have timed out. More of them would only add to the backlog. */
export function describeOverload(load: Pick<DataSetLoad, 'endedSince' | 'runbook'>, nowNs: bigint): readonly string[] {
  const { rate, timeout } = load.runbook.load
  const recent = load
    .endedSince(nowNs - BigInt(2 * policy.windowMs * 1e6))
    .filter(({ shed }) => !shed)
    .map((line) => toClientOperation(line, nowNs))
  const timeouts = recent.filter((operation) => hasTimedOut(operation, timeout))
  const isLasting = timeouts.some(({ doneMs }) => doneMs < -policy.windowMs)
  if (!isLasting || timeouts.length < Math.max(policy.minWindowOperations, overloadedRatio * recent.length)) return []
  return [
    `the app cannot carry ${rate} requests/s: without any fault, ${timeouts.length} of the last ${recent.length} timed out after ${formatMs(timeout)}. Lower --rate`,
  ]
}

export function describeUnreachedStore({ service }: Target): string {
  return `the check does not query ${service} every time, so it may miss an outage; use another URL`
}

/** @returns why no fault may follow, or null. @throws Interrupted */
export async function waitForBaseline(
  context: StepsContext,
  judge: LiveJudge,
  signal: AbortSignal,
  note: Note,
): Promise<string | null> {
  const { world, collector, unreachedStore: store } = context
  const { topology } = world
  let overload: string | undefined
  const isHopeless = async (): Promise<boolean> => {
    if (loadTargetOf(topology) === 'app') [overload] = describeOverload(collector.loads[0], collector.clock.estimate()!)
    return overload !== undefined
  }
  const withinMs = waitLimitMs(topology, 'steady', steadyWithinMs)
  const missing = await judge.waitForRules('baseline', withinMs, { signal, note }, { isHopeless })
  if (overload !== undefined) await collector.note('overloaded', overload)
  if (missing.length > 0) return overload ?? `no steady state before the first fault: ${missing.join('; ')}`
  if (store !== undefined)
    await collector.note('store-unreached', describeUnreachedStore(store), {
      targets: [targetName(store), `region ${store.site}`, 'all regions'],
    })
  return null
}
