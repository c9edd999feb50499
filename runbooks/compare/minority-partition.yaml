# yaml-language-server: $schema=../runbook.schema.json
# See docs/reference/experiments.md.
title: Cut off one region and its clients
description: The drill measures both sides of the partition. There are no objectives, because refusing the minority is a valid strategy.
parameters:
  cut: { default: 30s, description: The duration of the partition }
load: { workload: register, rate: 60/s, reads: 0.5, timeout: 3s }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 1s' }
method:
  - hold: 10s
  - fault: { id: cut, kind: partition, target: 'primary|others' }
  - hold: ${cut}
  - heal: cut
  - parallel:
      - wait-for: { event: resynced, within: 120s }
      - hold: 8s
  # Health checks can pass long before a member has caught up.
  - hold: 12s
    only: compose
  - action: failback
    optional: true
  - hold: 4s
    only: reference
  - wait-for: { event: steady, within: 60s }
