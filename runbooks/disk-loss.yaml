# yaml-language-server: $schema=./runbook.schema.json
# A standby's machine comes back with empty disks; then the primary's Postgres loses its own. See disk-loss.md.
title: Lose the disks of a standby, then that of the primary
topology: { steering: glb, commit: quorum }
objectives: { rto: 8s, rto-first-write: 3s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 15s
  - fault: { id: standby, kind: disk-loss, target: 'postgres.b, etcd.b', background: true }
  - hold: 10s
    expect: { failed: 0 }
  - heal: standby
  - wait-for: { event: resynced, within: 120s }
  # On one machine the base backup is written to the disk that every promise is synced to.
  - hold: 10s
  - fault: { id: primary, kind: disk-loss, target: postgres.a }
  - wait-for: { event: failover-complete, within: 30s }
  - hold: 15s
  - heal: primary
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
