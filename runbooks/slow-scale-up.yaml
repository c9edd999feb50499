# yaml-language-server: $schema=./runbook.schema.json
# A warm standby takes over at its small size, and gets its full size 10 s later. See slow-scale-up.md.
title: Lose the primary region, and wait for the warm standby to grow
topology: { steering: glb, pattern: warm-standby }
objectives: { rto: 40s, rpo: 0s }
load: { rate: 60/s, reads: 0.2 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 10s
  - fault: { id: slow, kind: no-capacity, target: provisioner, delay: 10s, background: true }
  - fault: { id: outage, kind: power-loss, target: region a }
  - wait-for: { event: failover-complete, within: 30s }
  - wait-for: { event: steady, within: 60s }
  - hold: 15s
  - heal: slow
  - heal: outage
  - wait-for: { event: resynced, within: 120s }
