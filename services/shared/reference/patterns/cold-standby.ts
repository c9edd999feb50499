// Backup and restore: a standby has only an object store. A failover starts it with empty disks and restores Postgres.
import type { Pattern } from './pattern.ts'

export const coldStandby: Pattern = {
  level: 1,
  summary: 'standbys hold backups only, and a failover restores one',
  // There is no streaming standby that could confirm a commit.
  implies: () => ({ commit: 'async', backups: true }),
  standby: {
    stopped: ['postgres', 'gate', 'app', 'redis', 'kafka', 'bridge'],
    emptied: ['postgres', 'redis', 'kafka'],
    cpus: {},
  },
}
