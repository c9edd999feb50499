# yaml-language-server: $schema=../runbook.schema.json
# See docs/reference/experiments.md.
title: Delay replication to and from the home region
load: { workload: register, rate: 60/s, reads: 0.5, timeout: 3s }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 1s' }
method:
  - fault: { id: lag, kind: link-degrade, target: home <-> others, class: replication, delay: 500ms, background: true }
  - hold: 15s
  - heal: lag
