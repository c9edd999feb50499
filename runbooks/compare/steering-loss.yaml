# yaml-language-server: $schema=../runbook.schema.json
# See docs/reference/experiments.md.
title: Steer around a region that loses power
parameters:
  wait: { default: 10s, description: The time that clients have to leave the region }
load: { rate: 60/s, reads: 0.5, from: [na], timeout: 3s }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 1s' }
method:
  - hold: 2s
  - fault: { id: outage, kind: power-loss, target: region of primary }
  - hold: ${wait}
  - heal: outage
  - wait-for: { event: resynced, within: 180s }
  - wait-for: { event: steady, within: 60s }
  - hold: 4s
