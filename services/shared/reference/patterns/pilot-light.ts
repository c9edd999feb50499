// Standbys replicate Postgres. Their other service containers exist but are stopped.
import type { Pattern } from './pattern.ts'

export const pilotLight: Pattern = {
  level: 2,
  summary: 'standbys run Postgres, and a failover starts the rest',
  // Clients wait for gate and app only: events wait in the outbox.
  standby: { stopped: ['gate', 'app', 'redis', 'kafka', 'bridge'], cpus: {} },
}
