# yaml-language-server: $schema=../runbook.schema.json
# See bad-deploy.md.
title: Drop a column and restore it
description: A migration drops a column that the app needs.
topology: { steering: glb, backups: true }
objectives: { rto: 30s, rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: migration, kind: bad-deploy, target: table orders, wait-out: true }
  - hold: 5s
  - heal: migration
  - hold: 10s
