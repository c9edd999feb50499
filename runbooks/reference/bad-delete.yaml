# yaml-language-server: $schema=../runbook.schema.json
# See bad-delete.md.
title: Delete all orders and restore them
description: A DELETE without WHERE replicates to every region.
topology: { steering: glb, backups: true }
objectives: { rto: 30s, rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: delete, kind: bad-delete, target: table orders, wait-out: true }
  - hold: 5s
  - heal: delete
  - hold: 10s
