# yaml-language-server: $schema=../runbook.schema.json
# See backups-deleted.md.
title: Recover from deleted backups and orders
description: Ransomware deletes the backups and then the data.
topology: { steering: glb, backups: true }
objectives: { rto: 60s, rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: backups, kind: backups-deleted, target: objects.primary, background: true, wait-out: true }
  - fault: { id: delete, kind: bad-delete, target: table orders, wait-out: true }
  - hold: 5s
  - heal: backups
  - heal: delete
  - hold: 10s
