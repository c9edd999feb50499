# yaml-language-server: $schema=../runbook.schema.json
# See blind-checker.md.
title: Trust one blind health checker
description: Expected to fail. One DNS server sees no healthy region, fails open and hands out a dead one.
tags: [steering, expected-to-fail]
parameters:
  quorum:
    default: false
    description: Whether DNS servers follow the majority of the health checkers. The drill passes with true.
topology:
  stack: multi-writer
  steering: { mode: dns, ttl: 15s, groups: 30, quorum: '${quorum}' }
objectives: { rto: 22s, rpo: 0s }
load: { rate: 90/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 1s' }
method:
  - fault: { id: blind, kind: health-check-blind, target: dns.home, background: true }
  - hold: 3s
  - fault: { id: hang, kind: container-pause, target: app.home }
  - hold: 27s
  - heal: hang
  - heal: blind
  - wait-for: { event: resynced }
  - wait-for: { event: steady, within: 60s }
  - hold: 3s
