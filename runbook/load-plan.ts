// Derives the load clients' plans from a runbook.
import { homesOf } from '#protocol/data-set.ts'
import type { LoadPlan } from '#protocol/operation.ts'
import type { Runbook } from '#protocol/runbook.ts'
import type { Region } from '#protocol/sites.ts'
import { areasUsing } from '#protocol/users.ts'

/** Long enough for any step to reach its own timeout first. */
const longestLoadMs = 24 * 3_600_000
const minInFlight = 1000
/** The number of sockets that a client can open to one address, less a safety margin. */
const maxInFlight = 20_000

/** 1.5 times the concurrency reached when every request times out, so a hung service causes no load shedding. */
function inFlightLimit(ratePerSecond: number, timeoutMs: number): number {
  return Math.min(maxInFlight, Math.max(minInFlight, Math.ceil((ratePerSecond * timeoutMs * 1.5) / 1000)))
}

/** The part of the load that goes to the data set with this home. An area sends its full rate to each set it uses. */
export function loadForHome({ load, topology }: Runbook, home: Region): Runbook['load'] {
  const users = areasUsing(topology, home, homesOf(topology))
  const from = load.from.filter((area) => users.includes(area))
  return from.length === load.from.length ? load : { ...load, from, rate: (load.rate * from.length) / load.from.length }
}

export function createLoadPlan(runbook: Runbook, drill: string, seed: number, startNs: bigint): LoadPlan {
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
