# yaml-language-server: $schema=../runbook.schema.json
# See region-restart.md.
title: Restart the only region
description: The only region loses power for 10 s.
topology: { regions: [a], areas: { na: a }, commit: async }
objectives: { rto: 60s, rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 15s
  - fault: { id: outage, kind: power-loss, target: region a, for: 10s, wait-out: true }
  - wait-for: { event: steady, within: 120s }
  - hold: 10s
