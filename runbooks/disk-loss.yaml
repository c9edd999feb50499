# yaml-language-server: $schema=./runbook.schema.json
# See disk-loss.md.
title: Lose a standby's disks, then the primary's disk
description: Each node restarts with an empty disk and is rebuilt.
topology: { steering: glb, commit: quorum }
objectives: { rto: 8s, rto-first-write: 3s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 15s
  - fault: { id: standby, kind: disk-loss, target: 'postgres.standby, etcd.standby', background: true }
  - hold: 10s
    expect: { failed: 0 }
  - heal: standby
  - wait-for: { event: resynced, within: 120s }
  # Let disk I/O settle: on one machine, the base backup slows down the fsync of promises.
  - hold: 10s
  - fault: { id: primary, kind: disk-loss, target: postgres.primary }
  - wait-for: { event: failover-complete, within: 30s }
  - hold: 15s
  - heal: primary
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
