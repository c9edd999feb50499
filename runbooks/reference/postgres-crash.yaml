# yaml-language-server: $schema=../runbook.schema.json
# See postgres-crash.md.
title: Crash the primary's Postgres
description: The postmaster is killed with SIGKILL while its agent keeps running.
topology: { steering: glb }
objectives: { rto: 8s, rto-first-write: 3s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 15s
  - fault: { id: crash, kind: postgres-crash, target: region of primary }
  - wait-for: { event: failover-complete, within: 30s }
  - hold: 20s
  - heal: crash
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
