# yaml-language-server: $schema=./runbook.schema.json
# No node is promoted until an operator accepts the data loss. See all-disks-lost.md.
title: Lose the disks of all databases
topology: { steering: glb, commit: quorum }
objectives: { lost-writes: '>= 1' }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 10s
  - fault: { id: disks, kind: disk-loss, target: 'postgres.*' }
  - hold: 5s
  - heal: disks
  - hold: 5s
  - action: { kind: failover, accept-data-loss: true }
  - wait-for: { event: resynced, within: 120s }
  - hold: 10s
