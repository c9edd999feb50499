// Postgres streams to the standbys. What serves clients is there, and does not run.
import type { Pattern } from './pattern.ts'

export const pilotLight: Pattern = {
  level: 2,
  summary: 'standbys run Postgres, and a failover starts the rest',
  quoted: { rto: 'tens of minutes', rpo: 'minutes' },
  // Clients wait for gate and app only: events wait in the outbox.
  standby: { stopped: ['gate', 'app', 'redis', 'kafka', 'bridge'], processors: {} },
}
