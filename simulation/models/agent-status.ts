// What a node tells in its heartbeats, from its steps and its Postgres.
import { followerRegion } from '#orchestrator/agent/core/decisions.ts'
import { effectiveHistory } from '#orchestrator/agent/core/history.ts'
import type { NodeSteps } from '#orchestrator/agent/core/node-steps.ts'
import type { AgentStatus } from '#protocol/agent.ts'
import type { Region } from '#protocol/sites.ts'
import type { Stop } from '../steps.ts'
import type { Postgres } from './postgres.ts'
import { lsnText } from './wal.ts'

const historyEntries = 4

interface Node {
  readonly region: Region
  readonly postgres: Postgres
  readonly isStreaming: boolean
}

export function statusOf(node: Node, steps: NodeSteps<Stop>, regions: readonly Region[], run: number): AgentStatus {
  const { region, postgres, isStreaming: streaming } = node
  const { kept, duty, epochCommitted } = steps
  const lsn = postgres.role === 'primary' ? postgres.flushedLsn : postgres.replayedLsn
  const position = steps.positionFrom(postgres.isUp ? lsnText(lsn) : null)
  const history = position === null ? kept.history : effectiveHistory(kept.history, position.lsn)
  return {
    region,
    incarnation: `${region}-agent-${run}`,
    state: steps.state(),
    promised: kept.promised,
    consistent: kept.incomplete === null,
    disk: kept.disk,
    empty: kept.empty,
    position,
    history: history.slice(-historyEntries),
    following: streaming && duty.kind === 'follower' ? duty.primary : null,
    streaming,
    epochCommitted,
    followers: duty.kind === 'primary' ? followersOf(node, regions, duty.epoch) : [],
    responsive: postgres.isUp,
    systemIdentifier: '1',
  }
}

function followersOf(node: Node, regions: readonly Region[], epoch: number): AgentStatus['followers'] {
  const followers: AgentStatus['followers'] = []
  for (const { name, flushLsn } of node.postgres.followers()) {
    const region = followerRegion(regions, name, epoch)
    if (region !== null && region !== node.region) followers.push({ region, flushLsn: lsnText(flushLsn) })
  }
  return followers
}
