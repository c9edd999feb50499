# yaml-language-server: $schema=./runbook.schema.json
# See region-flapping-fixed.md.
title: Hold down a flapping region
description: The region receives no traffic until it has been healthy for 10 s.
tags: [steering]
topology:
  stack: multi-writer
  steering: { mode: glb, health-check: { hold-down: 10s } }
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
