// Standbys run every service and serve reads, with reduced CPU and memory limits.
import type { Pattern } from './pattern.ts'

export const warmStandby: Pattern = {
  level: 3,
  summary: 'standbys run everything at reduced size, and a failover scales them up',
  // Postgres confirms every commit, and its agent's heartbeats must not wait for a quota.
  standby: {
    stopped: [],
    cpus: { gate: 0.1, app: 0.1, redis: 0.1, bridge: 0.1, kafka: 0.25, postgres: 0.5 },
    // Redis holds as much data as the primary's, and so may a Postgres whose disk is in memory.
    halved: ['gate', 'app', 'bridge', 'kafka'],
  },
}
