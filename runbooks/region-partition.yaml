# yaml-language-server: $schema=./runbook.schema.json
# Region a keeps running but is unreachable from all other sites. See region-partition.md.
title: Partition the primary region
topology: { steering: glb }
objectives: { rto: 8s, rto-first-write: 3s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 15s
  - fault: { id: cut, kind: partition, target: region a }
  - wait-for: { event: failover-complete, within: 30s }
  - hold: 20s
  - heal: cut
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
