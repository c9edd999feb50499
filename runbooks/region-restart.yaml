# yaml-language-server: $schema=./runbook.schema.json
# The only region loses power for 10 s. See region-restart.md.
title: Restart the only region
topology: { regions: [a], areas: { na: a }, commit: async }
objectives: { rto: 60s, rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 15s
  - fault: { id: outage, kind: power-loss, target: region a, for: 10s }
  - wait-for: { event: steady, within: 120s }
  - hold: 10s
