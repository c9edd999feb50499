# yaml-language-server: $schema=../runbook.schema.json
# See backbone-loss.md.
title: Lose the backbone, and withdraw every route
description: Expected to fail. Every region fails the same health check and withdraws its anycast route.
tags: [steering, expected-to-fail]
parameters:
  fail-open:
    default: false
    description: Whether unhealthy regions keep their routes as a last resort. The drill passes with true.
topology:
  stack: multi-writer
  steering: { mode: anycast, health-check: { url: /healthz/backbone }, fail-open: '${fail-open}' }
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
