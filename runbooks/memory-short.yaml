# yaml-language-server: $schema=./runbook.schema.json
# The broker and the app of a standby region get too little memory. See memory-short.md.
title: Run a region out of memory
topology: { steering: glb, commit: quorum }
objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 10s
  - fault: { id: broker, kind: memory-limit, target: kafka.b, limit: 64MiB }
  - fault: { id: app, kind: memory-limit, target: app.b, limit: 48MiB }
  - hold: 20s
  - heal: app
  - heal: broker
  - wait-for: { event: resynced, within: 120s }
  - wait-for: { event: steady, within: 60s }
  - hold: 10s
