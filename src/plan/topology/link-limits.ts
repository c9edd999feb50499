// The longest link delays that the timeouts of the built-in stacks allow.
import type { Problem } from '#schema/problem.ts'
import { roundTripMs, siteEntries } from '#schema/topology/layout.ts'
import { parseLinkName } from '#schema/topology/links.ts'
import type { Topology } from '#schema/topology/topology.ts'

/** About halfway around the earth. The timeouts of health checks and the control plane assume this maximum. */
const maxDelayMs = 150
/** Maximum one-way delay to an area's nearest region, whose loss the load balancer must detect soonest (src/containers/steering). */
const reachMs = 100

/** Assumes that `resolveLinks` found no problem. Problem paths are relative to the topology. */
export function slowLinkProblems(layout: Topology): readonly Problem[] {
  const links = Object.entries(layout.links ?? {})
  const slow = links.flatMap(([link, ms]) => {
    const message = `this link takes ${ms}ms one way, which is too long for the ${layout.stack} stack's timeouts. Use at most ${maxDelayMs}ms.`
    return ms > maxDelayMs ? [{ path: ['links', link], message }] : []
  })
  if (slow.length > 0) return slow
  return siteEntries(layout.areas).flatMap(([area, nearest]) => {
    const ms = roundTripMs(layout, area, nearest) / 2
    const [link] = links.find(([name]) => parseLinkName(name).every((end) => end === area || end === nearest)) ?? []
    const message = `the nearest region is ${ms}ms from ${area}. Put a region within ${reachMs}ms.`
    return link !== undefined && ms > reachMs ? [{ path: ['links', link], message }] : []
  })
}
