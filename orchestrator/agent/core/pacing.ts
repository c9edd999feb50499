// How often an agent sends heartbeats and probes its Postgres. Changes of state are sent at once, whatever the period.
import type { AgentStatus } from '#services/shared/reference/agent.ts'
import { heartbeatIntervalMs, standbyHeartbeatIntervalMs } from '#services/shared/reference/heartbeat.ts'
import type { Region } from '#schema/topology/sites.ts'
import { type CommitMode, isPair } from '#services/shared/reference/topology.ts'

export interface AgentIntervals {
  readonly heartbeatMs: number
  readonly probeMs: number
}

const fastIntervals: AgentIntervals = { heartbeatMs: heartbeatIntervalMs, probeMs: 100 }
const primaryIntervals: AgentIntervals = { heartbeatMs: heartbeatIntervalMs, probeMs: 200 }
const standbyIntervals: AgentIntervals = { heartbeatMs: standbyHeartbeatIntervalMs, probeMs: 600 }

export function chooseIntervals(status: AgentStatus, regions: readonly Region[], commit: CommitMode): AgentIntervals {
  // In these modes, controllers need fresh WAL positions to estimate data loss or to let the primary commit alone.
  if (commit === 'async' || isPair(regions, commit) || !status.responsive) return fastIntervals
  if (status.state === 'primary' && status.epochCommitted) return primaryIntervals
  return status.state === 'standby' && status.streaming ? standbyIntervals : fastIntervals
}
