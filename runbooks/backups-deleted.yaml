# yaml-language-server: $schema=./runbook.schema.json
# Ransomware deletes the backups and then the data. See backups-deleted.md.
title: Recover from deleted backups and orders
topology: { steering: glb, backups: true }
objectives: { rto: 60s, rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 10s
  - fault: { id: backups, kind: backups-deleted, target: objects.a, background: true }
  - fault: { id: delete, kind: bad-delete, target: table orders }
  - hold: 5s
  - heal: backups
  - heal: delete
  - hold: 10s
