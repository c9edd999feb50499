# yaml-language-server: $schema=./runbook.schema.json
# See disk-full.md.
title: Fill the primary's disk
description: The primary's Postgres runs out of disk space.
topology: { steering: glb, commit: quorum, disks: 512MiB }
objectives: { rto: 20s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: full, kind: disk-full, target: postgres.primary }
  - wait-for: { event: failover-complete, within: 60s }
  - hold: 20s
  - heal: full
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
