// How often an agent sends heartbeats and probes its Postgres. Changes of state are sent at once, whatever the period.
import type { AgentStatus } from '#protocol/agent.ts'
import { heartbeatIntervalMs, standbyHeartbeatIntervalMs } from '#protocol/heartbeat.ts'
import type { Region } from '#protocol/sites.ts'
import { type CommitMode, isPair } from '#protocol/topology.ts'

export interface Pace {
  readonly heartbeatMs: number
  readonly probeMs: number
}

const full: Pace = { heartbeatMs: heartbeatIntervalMs, probeMs: 100 }
const ofPrimary: Pace = { heartbeatMs: heartbeatIntervalMs, probeMs: 200 }
const ofStandby: Pace = { heartbeatMs: standbyHeartbeatIntervalMs, probeMs: 600 }

export function paceOf(status: AgentStatus, regions: readonly Region[], commit: CommitMode): Pace {
  // Here controllers decide by WAL positions: the loss window, and whether the primary of a pair commits alone.
  if (commit === 'async' || isPair(regions, commit) || !status.responsive) return full
  if (status.state === 'primary' && status.epochCommitted) return ofPrimary
  return status.state === 'standby' && status.streaming ? ofStandby : full
}
