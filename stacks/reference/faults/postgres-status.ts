// Postgres status queries for fault handlers.
import type { AgentStatus } from '#services/shared/reference/agent.ts'
import type { Region } from '#protocol/sites.ts'
import { type DataSetView, proveInEachDataSet, type ReferenceWorld } from '../control/data-set-view.ts'
import { queryAgent } from '../control/query-status.ts'

const requestTimeoutMs = 1500

/** Returns null if the region's agent does not respond. */
export async function nodeStatus(view: DataSetView, region: Region): Promise<AgentStatus | null> {
  return queryAgent(view, region, requestTimeoutMs).catch(() => null)
}

/** Returns the status of the primary with the highest epoch, or null if no primary responds. */
export async function findPrimary(view: DataSetView): Promise<AgentStatus | null> {
  const all = await Promise.all(view.dataSet.replicas.map((region) => nodeStatus(view, region)))
  const primaries = all.filter((each) => each?.state === 'primary').filter((each) => each !== null)
  return primaries.toSorted((left, right) => right.promised - left.promised)[0] ?? null
}

/** Returns evidence that the region's Postgres has recovered for every data set; null until then. */
export function checkPostgresRecovered(world: ReferenceWorld, region: Region): Promise<string | null> {
  return proveInEachDataSet(world, region, (view) => isBackIn(view, region))
}

async function isBackIn(view: DataSetView, region: Region): Promise<string | null> {
  const status = await nodeStatus(view, region)
  if (status?.responsive === true) return `Postgres of region ${region} responds to its agent`
  // A node with an interrupted rebuild cannot start until it has a primary to copy. The crash itself counts as healed.
  return status?.consistent === false
    ? `the agent of region ${region} responds; Postgres will start after it is rebuilt`
    : null
}
