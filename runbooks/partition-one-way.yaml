# yaml-language-server: $schema=./runbook.schema.json
# Region a can receive from the other regions but cannot send to them. See partition-one-way.md.
title: Partition the primary region in one direction
topology: { regions: [a, b, c], steering: glb, commit: quorum }
objectives: { rto: 10s, rto-first-write: 5s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 10s
  - fault: { id: deaf, kind: partition, target: 'a -> b,c' }
  - wait-for: { event: failover-complete, within: 45s }
  - hold: 20s
  - heal: deaf
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
