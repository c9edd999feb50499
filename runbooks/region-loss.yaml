# yaml-language-server: $schema=./runbook.schema.json
# Region a loses network and power at the same time. See region-loss.md.
title: Lose the primary region
topology: { steering: glb }
objectives: { rto: 8s, rto-first-write: 3s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 5s
  - fault: { id: outage, kind: power-loss, target: region a }
  - wait-for: { event: failover-complete, within: 30s }
  - hold: 7s
  - heal: outage
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 7s
