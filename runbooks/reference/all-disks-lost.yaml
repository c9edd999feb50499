# yaml-language-server: $schema=../runbook.schema.json
# See all-disks-lost.md.
title: Lose the disks of all databases
description: No node is promoted until an operator accepts the data loss.
topology: { steering: glb, commit: quorum }
objectives: { lost-writes: '>= 1' }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: disks, kind: disk-loss, target: 'postgres.*', wait-out: true }
  - hold: 5s
  - heal: disks
  - hold: 5s
  - action: { kind: failover, accept-data-loss: true }
  - wait-for: { event: resynced, within: 120s }
  - hold: 10s
