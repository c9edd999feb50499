// Rejects latency limits and timeouts that are below the network round-trip time, and so can never be met.
import { roundTripMs, type Layout, nearestRegion, otherRegions } from '#protocol/layout.ts'
import type { Runbook } from '#protocol/runbook.ts'
import type { Area } from '#protocol/sites.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { formatExactMs } from '#runtime/exact-ms.ts'
import { allLeaves } from '#harness/runbook/method.ts'
import type { Problem } from '#harness/runbook/problems.ts'

/** An operation type that makes up at most this fraction of the load need not affect the p99. */
const shareBeyondP99 = 0.01

interface OperationLatency {
  readonly ms: number
  /** For messages, such as `a write from ap`. */
  readonly what: string
}

/** The round-trip time to the nearest region, without faults. */
function readMs(layout: Layout, area: Area): number {
  return roundTripMs(layout, area, nearestRegion(layout, area))
}

/** The round-trip time to the primary, plus that from the primary to its nearest quorum. */
function writeMs(topology: ReferenceTopology, area: Area): number {
  const { regions, home, commit } = topology
  const others = otherRegions(topology, home).map((region) => roundTripMs(topology, home, region))
  const needed = commit === 'quorum' ? Math.floor(regions.length / 2) : 0
  const confirmedMs = others.toSorted((left, right) => left - right)[needed - 1] ?? 0
  return roundTripMs(topology, area, home) + confirmedMs
}

/** The slowest operation among the types that make up more than `minFraction` of the load. */
function slowestOperation({ load, topology }: Runbook<ReferenceTopology>, minFraction: number): OperationLatency {
  const reads = load.from.map((area) => ({ ms: readMs(topology, area), what: `a read from ${area}` }))
  const writes = load.from.map((area) => ({ ms: writeMs(topology, area), what: `a write from ${area}` }))
  const all = [...(load.reads < 1 - minFraction ? writes : []), ...(load.reads > minFraction ? reads : [])]
  return all.reduce((one, other) => (other.ms > one.ms ? other : one))
}

/** The fastest possible write, over all areas and all possible primaries. */
function firstWriteMs({ load, topology }: Runbook<ReferenceTopology>): number {
  return Math.min(...topology.regions.flatMap((home) => load.from.map((area) => writeMs({ ...topology, home }, area))))
}

/** Checks `load.timeout`, the steady-state p99 and the timeouts of `write-acked` steps. */
export function minLatencyProblems(runbook: Runbook<ReferenceTopology>): readonly Problem[] {
  const minMs = firstWriteMs(runbook)
  const waits = allLeaves(runbook).flatMap(({ path, step }): Problem[] => {
    const { event, within = minMs } = step['wait-for'] ?? {}
    if (event !== 'write-acked' || within > minMs) return []
    return [
      {
        path: [...path, 'wait-for', 'within'],
        message: `${formatExactMs(within)} is too short for the network latency of a write. Use more than ${formatExactMs(minMs)}.`,
      },
    ]
  })
  const slowest = slowestOperation(runbook, 0)
  const slowestWithinP99 = slowestOperation(runbook, shareBeyondP99)
  const limits = [
    { path: ['load', 'timeout'], ms: runbook.load.timeout, least: slowest },
    { path: ['steady-state-hypothesis', 'p99'], ms: runbook['steady-state-hypothesis'].p99, least: slowestWithinP99 },
  ]
  const tooShort = limits
    .filter(({ ms, least }) => ms <= least.ms)
    .map(({ path, ms, least }) => ({
      path,
      message: `${formatExactMs(ms)} is too short for the network latency of ${least.what}. Use more than ${formatExactMs(least.ms)}.`,
    }))
  return [...tooShort, ...waits]
}
