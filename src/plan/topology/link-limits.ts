// The longest link delays that the timeouts of the built-in stacks allow.
import type { Problem } from '#schema/problem.ts'
import { roundTripMs, siteEntries } from '#schema/topology/layout.ts'
import { parseLinkName } from '#schema/topology/links.ts'
import type { Topology } from '#schema/topology/topology.ts'

/** The longest one-way delay, about halfway around the earth. Health check and control plane timeouts assume it. */
const maxDelayMs = 150
/**
 * The longest one-way delay from a client area to its nearest region. It is lower than `maxDelayMs`, because the load
 * balancer must detect the loss of that region fastest (see src/containers/steering).
 */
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
