# yaml-language-server: $schema=../runbook.schema.json
# See docs/reference/experiments.md.
title: Lose the leader's or home region for a while
description: The region returns with its disks, whether or not the others have recovered by then.
parameters:
  cut: { default: 15s, description: The time for which the region has no power }
load: { workload: register, rate: 60/s, reads: 0.5, timeout: 3s }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 1s' }
method:
  - hold: 3s
  - fault: { id: outage, kind: power-loss, target: region of primary }
  - hold: ${cut}
  - heal: outage
  - wait-for: { event: resynced, within: 180s }
  - action: failback
    optional: true
  - hold: 7s
  - wait-for: { event: steady, within: 60s }
