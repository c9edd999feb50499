# yaml-language-server: $schema=../runbook.schema.json
# See region-flapping.md.
title: Return traffic to a flapping region
description: Expected to fail. Traffic returns to the region just before each new failure.
tags: [steering, expected-to-fail]
parameters:
  hold-down:
    default: 0s
    description: How long a region must be healthy before it receives traffic again. The drill passes with 10s.
topology:
  stack: multi-writer
  steering: { mode: glb, health-check: { hold-down: '${hold-down}' } }
objectives: { rto: 8s, rpo: 0s }
load: { rate: 45/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 1s' }
method:
  - hold: 3s
  - fault: { id: flapping, kind: partition, target: region of primary, flap: { down: 4s, up: 5s } }
  - hold: 22s
  - heal: flapping
  - wait-for: { event: resynced }
  - wait-for: { event: steady, within: 60s }
  - hold: 3s
