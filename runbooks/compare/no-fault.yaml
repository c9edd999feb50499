# yaml-language-server: $schema=../runbook.schema.json
# See docs/reference/experiments.md.
title: Run the load without a fault
load: { workload: register, rate: 60/s, reads: 0.5, timeout: 3s }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 1s' }
method:
  - hold: 15s
