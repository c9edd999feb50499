# yaml-language-server: $schema=./runbook.schema.json
# The postmaster is killed with SIGKILL while its agent keeps running. See postgres-crash.md.
title: Crash the primary's Postgres
topology: { steering: glb }
objectives: { rto: 8s, rto-first-write: 3s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 15s
  - fault: { id: crash, kind: postgres-crash, target: region a }
  - wait-for: { event: failover-complete, within: 30s }
  - hold: 20s
  - heal: crash
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
