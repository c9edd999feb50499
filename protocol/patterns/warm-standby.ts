// Everything runs in the standbys, and serves reads, on a small share of the processors and with less memory.
import type { Pattern } from './pattern.ts'

export const warmStandby: Pattern = {
  level: 3,
  summary: 'standbys run everything small, and a failover scales it up',
  quoted: { rto: 'minutes', rpo: 'seconds' },
  // Postgres confirms every commit, and its agent's heartbeats must not wait for a quota.
  standby: {
    stopped: [],
    processors: { gate: 0.1, app: 0.1, redis: 0.1, bridge: 0.1, kafka: 0.25, postgres: 0.5 },
    // Redis holds as much data as the primary's, and so may a Postgres whose disk is in memory.
    halved: ['gate', 'app', 'bridge', 'kafka'],
  },
}
