// Finds the faults, commands and heals from which the waits of a running drill count. Pure.
import { commandKind } from '#harness/measure/incidents/causes.ts'
import type { ExecutedStep } from '#harness/measure/record.ts'
import type { LiveFaults } from './live-faults.ts'
import type { LastChange } from './missed-limit.ts'

export interface Changes {
  readonly faults: Pick<LiveFaults, 'records' | 'isolating' | 'failover'>
  /** The finished steps, in order. */
  readonly steps: readonly ExecutedStep[]
  /** When each command was sent, including those that are still running. */
  readonly sentNs: readonly bigint[]
  /** When the first fault or command was about to begin; null if there was none. */
  readonly firstNs: bigint | null
  /** The main branch's latest disturbance, which stands in for the end of an active fault. */
  readonly disturbedNs: bigint
}

/** The times at which the faults and commands were complete. */
export function completionTimes({ faults, steps, disturbedNs }: Changes): readonly bigint[] {
  const noticeable = faults.isolating.filter(({ areas, background }) => !background || areas.length > 0)
  const commands = steps.filter((step) => commandKind(step) ?? step.confirmedBy)
  return [...noticeable.map(({ endNs }) => endNs ?? disturbedNs), ...commands.map(({ toNs }) => toNs)].map(BigInt)
}

/** Null if no outage can be a certain miss: nothing has changed, any miss would be excused, or `app-recovery` applies. */
export function lastChangeOf(changes: Changes): LastChange | null {
  const { faults, steps, sentNs } = changes
  if (faults.failover !== undefined || faults.records.some(({ outside }) => outside)) return null
  const injectedNs = faults.records.flatMap(({ background, lastNs }) => (background ? [] : BigInt(lastNs)))
  const times = [...completionTimes(changes), ...sentNs, ...injectedNs]
  if (times.length === 0) return null
  const foreground = faults.isolating.filter(({ background }) => !background)
  const isFaultActive = foreground.some(({ endNs }) => endNs === null)
  return {
    atNs: times.reduce((latest, ns) => (ns > latest ? ns : latest)),
    isFailback: steps.findLast((step) => commandKind(step) ?? step.kind === 'fault')?.action === 'failback',
    isFaultActive,
    returningAreas: isFaultActive ? [] : (foreground.at(-1)?.areas ?? []),
  }
}

/** From the first fault or command until the last one was complete or healed; null if there was none. */
export function disturbedPeriodOf(changes: Changes): Record<'fromNs' | 'toNs', bigint> | null {
  const { faults, firstNs } = changes
  if (firstNs === null) return null
  const endsNs = faults.isolating.map(({ endNs }) => endNs)
  const timesNs = [...completionTimes(changes), ...endsNs.map((ns) => BigInt(ns ?? 0))]
  return { fromNs: firstNs, toNs: timesNs.reduce((latest, ns) => (ns > latest ? ns : latest), firstNs) }
}
