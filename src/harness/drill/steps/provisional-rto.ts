// Announces the RTO of a fault as soon as service is back, long before the final reads. For display only.
import type { FaultRecord } from '#schema/journal.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { repeat } from '#util/repeat.ts'
import { policy } from '#harness/policy.ts'
import type { CountedAreas } from './isolation.ts'
import { provisionalRtoMs, type SteadyStateInput, unmetSteadyStateConditions } from './steadiness.ts'
import type { StepsContext } from './steps-context.ts'

/** Runs until the result is disposed. */
export function announceRecoveries(
  { collector, progress, unreachedStore }: StepsContext,
  faults: () => readonly FaultRecord[],
  counted: CountedAreas,
): Disposable {
  const [load] = collector.loads
  let announced = 0
  return repeat({ everyMs: 1000, unref: true }, () => {
    // monitors/outage-watch.ts announces the exact durations.
    if (load.runbook.isGameDay) return
    // An app's recovery counts from the database's return, so an RTO would be a second duration for the same outage.
    const own = faults().filter(
      ({ background, outside, kind }) => !background && !outside && kind !== 'database-failover',
    )
    const [first] = own.slice(announced)
    const estimateNs = first && collector.clock.estimate()
    if (!estimateNs || progress.announce === undefined || (unreachedStore ?? load.runbook.map) !== undefined) return
    const disturbedNs = BigInt(first.firstNs)
    const areas = counted(load.runbook.load.from, disturbedNs)
    const unreadMs = load.readAgoMs(areas)
    const input: SteadyStateInput = {
      endedSince: (ns) => load.endedSince(ns),
      hangingIn: (...span) => load.hangingIn(...span),
      areas,
      runbook: load.runbook,
      nowNs: estimateNs - BigInt(Math.ceil(unreadMs * 1e6)),
      disturbedNs,
    }
    const rtoMs = provisionalRtoMs(input)
    // Otherwise every operation since a harmless fault would be analyzed again each second.
    const isSettled = sinceMs(BigInt(own.at(-1)!.firstNs), input.nowNs) > policy.stableRecoveryMs
    if (isSettled && unmetSteadyStateConditions(input).length === 0) announced = own.length
    if (rtoMs === null) return
    announced = own.length
    progress.announce(`service is back about ${(rtoMs / 1000).toFixed(1)} s after fault ${first.id} (provisional RTO)`)
  })
}
