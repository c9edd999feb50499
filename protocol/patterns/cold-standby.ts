// Backup and restore: a standby holds nothing but an object store. A failover starts the region with empty disks, and restores Postgres.
import type { Pattern } from './pattern.ts'

export const coldStandby: Pattern = {
  level: 1,
  summary: 'standbys hold backups only, and a failover restores one',
  quoted: { rto: 'hours to days', rpo: 'minutes to hours' },
  // Nobody streams, so nobody could confirm a commit.
  implies: () => ({ commit: 'async', backups: true }),
  standby: {
    stopped: ['postgres', 'gate', 'app', 'redis', 'kafka', 'bridge'],
    emptied: ['postgres', 'redis', 'kafka'],
    processors: {},
  },
}
