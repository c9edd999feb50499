// Builds the status that a simulated node reports in its heartbeats.
import { followerRegion } from '#orchestrator/agent/core/decisions.ts'
import { effectiveHistory } from '#orchestrator/agent/core/history.ts'
import type { NodeSteps } from '#orchestrator/agent/core/node-steps.ts'
import type { AgentStatus } from '#services/shared/reference/agent.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { SimulatedAbort } from '../steps.ts'
import type { Postgres } from './postgres.ts'
import { formatLsn } from './wal.ts'

const historyEntries = 4

interface Node {
  readonly region: Region
  readonly postgres: Postgres
  readonly isStreaming: boolean
}

export function statusOf(
  node: Node,
  steps: NodeSteps<SimulatedAbort>,
  regions: readonly Region[],
  run: number,
): AgentStatus {
  const { region, postgres, isStreaming: streaming } = node
  const { persisted, role, epochCommitted } = steps
  const lsn = postgres.role === 'primary' ? postgres.flushedLsn : postgres.replayedLsn
  const position = steps.positionFrom(postgres.isUp ? formatLsn(lsn) : null)
  const history = position === null ? persisted.history : effectiveHistory(persisted.history, position.lsn)
  return {
    region,
    incarnation: `${region}-agent-${run}`,
    state: steps.state(),
    promised: persisted.promised,
    consistent: persisted.incomplete === null,
    disk: persisted.disk,
    empty: persisted.empty,
    position,
    history: history.slice(-historyEntries),
    following: streaming && role.kind === 'follower' ? role.primary : null,
    streaming,
    epochCommitted,
    followers: role.kind === 'primary' ? followersOf(node, regions, role.epoch) : [],
    responsive: postgres.isUp,
    systemIdentifier: '1',
  }
}

function followersOf(node: Node, regions: readonly Region[], epoch: number): AgentStatus['followers'] {
  const followers: AgentStatus['followers'] = []
  for (const { name, flushLsn } of node.postgres.followers()) {
    const region = followerRegion(regions, name, epoch)
    if (region !== null && region !== node.region) followers.push({ region, flushLsn: formatLsn(flushLsn) })
  }
  return followers
}
