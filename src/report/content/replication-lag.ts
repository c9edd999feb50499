// Derives the standbys' replication lag from a sample.
import { siteEntries } from '#schema/topology/layout.ts'
import type { Sample } from '#schema/record/sample.ts'
import type { Region } from '#schema/topology/sites.ts'

/** Returns the primary's region. If two nodes claim the role, the one with the higher epoch wins. */
function primaryOf({ nodes }: Sample): Region | null {
  const primaries = siteEntries(nodes).filter(([, node]) => node.role === 'primary' && node.epochCommitted !== false)
  const [last] = primaries.toSorted(([, left], [, right]) => (right.epoch ?? 0) - (left.epoch ?? 0))
  return last?.[0] ?? null
}

/** Bytes of WAL that a standby had not replayed; null if its position or the primary's is unavailable. */
export function lagBytes(sample: Sample, region: Region): number | null {
  const primary = primaryOf(sample)
  if (primary === null || primary === region) return null
  const written = sample.nodes[primary]?.position ?? null
  const replayed = sample.nodes[region]?.position ?? null
  if (written === null || replayed === null) return null
  return Math.max(0, written - replayed)
}
