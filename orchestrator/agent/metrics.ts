// The agent's Prometheus metrics: node status and command durations.
import { Gauge, Histogram, Registry } from 'prom-client'
import { type AgentStatus, nodeStates } from '#services/shared/reference/agent.ts'
import { lsnToBigInt } from '#services/shared/reference/epoch.ts'
import type { DiskCapacity } from '#services/shared/reference/capacity.ts'
import { registerGauge, registerGauges } from '#util/metrics.ts'

export interface AgentMetrics {
  readonly registry: Registry
  /** Starts timing a command. Call the returned function with the outcome. */
  readonly timeCommand: (order: string) => (outcome: 'obeyed' | 'refused' | 'failed') => void
}

export function createAgentMetrics(status: () => AgentStatus, diskSpace: () => Promise<DiskCapacity>): AgentMetrics {
  const registry = new Registry()
  registerGauges(registry, {
    name: 'firedrill_agent_state',
    help: 'Node state: 1 for the current state, 0 for all others.',
    labels: ['state'],
    values: () => {
      const now = status().state
      return nodeStates.map((state) => [{ state }, Number(state === now)])
    },
  })
  registerGauge(registry, 'firedrill_agent_promised_epoch', 'The highest epoch promised.', () => status().promised)
  registerGauge(
    registry,
    'firedrill_agent_consistent',
    '0 while the node is incomplete and excluded from quorums.',
    () => Number(status().consistent),
  )
  registerGauge(registry, 'firedrill_agent_responsive', '1 if Postgres answered the last probe in time.', () =>
    Number(status().responsive),
  )
  registerGauge(registry, 'firedrill_agent_streaming', '1 if this standby streams from its primary.', () =>
    Number(status().streaming),
  )
  registerGauge(
    registry,
    'firedrill_agent_position_bytes',
    'End of the WAL on a primary, or replay position on a standby. Absent while Postgres is down.',
    () => positionBytes(status()),
  )
  registerGauge(
    registry,
    'firedrill_agent_position_epoch',
    'Epoch of the last record below the position; positions are compared by epoch first.',
    () => status().position?.epoch ?? null,
  )
  registerGauges(registry, {
    name: 'firedrill_agent_follower_lag_bytes',
    help: 'Bytes of WAL that each follower has not flushed yet. Reported by the primary.',
    labels: ['follower'],
    values: () => {
      const now = status()
      const own = positionBytes(now)
      return now.followers.flatMap(({ region, flushLsn }) =>
        own === null || flushLsn === null
          ? []
          : [[{ follower: region }, Math.max(0, own - Number(lsnToBigInt(flushLsn)))] as const],
      )
    },
  })
  const disk: Gauge<'kind'> = new Gauge({
    name: 'firedrill_agent_disk_bytes',
    help: "Free space and total size of the file system of the node's volume.",
    labelNames: ['kind'],
    registers: [registry],
    collect: async () => {
      const space = await diskSpace().catch(() => null)
      disk.reset()
      if (space === null) return
      disk.set({ kind: 'free' }, space.freeBytes)
      disk.set({ kind: 'size' }, space.sizeBytes)
    },
  })
  const durations = new Histogram({
    name: 'firedrill_agent_order_seconds',
    help: 'Duration of a command (promise, promote, follow, reach, timeline) by outcome: obeyed, refused, failed.',
    labelNames: ['order', 'outcome'],
    buckets: [0.01, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10],
    registers: [registry],
  })
  return {
    registry,
    timeCommand: (order) => {
      const end = durations.startTimer({ order })
      return (outcome) => end({ outcome })
    },
  }
}

function positionBytes({ position }: AgentStatus): number | null {
  return position === null ? null : Number(lsnToBigInt(position.lsn))
}
