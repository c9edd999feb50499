# yaml-language-server: $schema=./runbook.schema.json
# The up-to-date standby must be promoted. See standby-behind.md.
title: Crash the primary while one standby is behind
topology: { regions: [a, b, c], steering: glb, commit: quorum }
objectives: { rto: 10s, rto-first-write: 5s, rpo: 0s, failback-failed: 0 }
load: { rate: 100/s, reads: 0.1 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 10s
  - fault: { id: behind, kind: replication-lag, target: region b, bandwidth: 384kbit, background: true }
  - hold: 15s
  - fault: { id: crash, kind: postgres-crash, target: region a }
  - wait-for: { event: failover-complete, within: 45s }
  - hold: 15s
  - heal: behind
  - heal: crash
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
