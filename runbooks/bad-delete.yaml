# yaml-language-server: $schema=./runbook.schema.json
# A DELETE without WHERE replicates to every region. See bad-delete.md.
title: Delete all orders and restore them
topology: { steering: glb, backups: true }
objectives: { rto: 30s, rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 10s
  - fault: { id: delete, kind: bad-delete, target: table orders }
  - hold: 5s
  - heal: delete
  - hold: 10s
