# yaml-language-server: $schema=./runbook.schema.json
# See backbone-loss-fixed.md.
title: Lose the backbone, and fail open
description: Unhealthy regions keep their anycast routes as a last resort.
tags: [steering]
topology:
  stack: multi-writer
  steering: { mode: anycast, health-check: { url: /healthz/backbone }, fail-open: true }
objectives: { rto: 12s, rpo: 0s }
load: { rate: 45/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 1s' }
method:
  - hold: 3s
  - fault: { id: first, kind: partition, target: region of primary, clients: stay }
  - fault: { id: second, kind: partition, target: region of a standby, clients: stay }
  - hold: 16s
  - heal: second
  - heal: first
  - wait-for: { event: resynced }
  - wait-for: { event: steady, within: 60s }
  - hold: 4s
