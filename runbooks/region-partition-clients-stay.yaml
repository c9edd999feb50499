# yaml-language-server: $schema=./runbook.schema.json
# Clients can still reach the old primary. See region-partition-clients-stay.md.
title: Partition the primary region from the other regions only
topology: { steering: glb }
objectives: { rto: 8s, rto-first-write: 5s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 15s
  - fault: { id: cut, kind: partition, target: region a, clients: stay }
  - wait-for: { event: failover-complete, within: 30s }
  - hold: 20s
  - heal: cut
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
