// What each load client of a drill is given to do, from the runbook. Pure.
import { homesOf } from '#protocol/data-set.ts'
import type { LoadPlan } from '#protocol/operation.ts'
import type { Runbook } from '#protocol/runbook.ts'
import type { Region } from '#protocol/sites.ts'
import { areasUsing } from '#protocol/users.ts'

/** Long enough for any step to run into its own limit. */
const longestLoadMs = 24 * 3_600_000
const fewestInFlight = 1000
/** As many sockets as one client can have to one address, with some left for its next ones. */
const mostInFlight = 20_000

/** So many are under way while nothing is answered, and half as many more: a service that hangs makes no client shed. */
function inFlightLimit(ratePerSecond: number, timeoutMs: number): number {
  return Math.min(mostInFlight, Math.max(fewestInFlight, Math.ceil((ratePerSecond * timeoutMs * 1.5) / 1000)))
}

/** The share of a runbook's load that the data set with this home gets. An area sends as much to each data set that it uses. */
export function loadOn({ load, topology }: Runbook, home: Region): Runbook['load'] {
  const users = areasUsing(topology, home, homesOf(topology))
  const from = load.from.filter((area) => users.includes(area))
  return from.length === load.from.length ? load : { ...load, from, rate: (load.rate * from.length) / load.from.length }
}

export function planFor(runbook: Runbook, drill: string, seed: number, startNs: bigint): LoadPlan {
  const rate = runbook.load.rate / runbook.load.from.length
  return {
    drill,
    workload: runbook.load.workload,
    seed,
    rate,
    reads: runbook.load.reads,
    steering: runbook.topology.steering,
    startNs: startNs.toString(),
    durationMs: longestLoadMs,
    timeoutMs: runbook.load.timeout,
    maxInFlight: inFlightLimit(rate, runbook.load.timeout),
  }
}
