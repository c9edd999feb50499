# yaml-language-server: $schema=./runbook.schema.json
# A standby region loses network and power, and then recovers. See standby-loss.md.
title: Lose a standby region
topology: { steering: glb, commit: quorum }
objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 10s
  - fault: { id: outage, kind: power-loss, target: region b }
  - hold: 20s
  - heal: outage
  - wait-for: { event: resynced, within: 120s }
  - hold: 10s
