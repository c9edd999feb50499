# yaml-language-server: $schema=./runbook.schema.json
# Postgres keeps running, but is too slow to serve requests. See gray-failure.md.
title: Starve the primary of CPU
topology: { steering: glb, commit: quorum }
objectives: { rto: 30s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 10s
  - fault: { id: starved, kind: cpu-starvation, target: postgres.a, share: 0.01 }
  - wait-for: { event: failover-complete, within: 60s }
  - hold: 15s
  - heal: starved
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
