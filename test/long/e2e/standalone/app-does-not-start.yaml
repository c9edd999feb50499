# Used by app-does-not-start.test.ts.
title: Lose the primary region of a pilot light
topology: { steering: glb, pattern: pilot-light }
objectives: { rpo: 0s }
load: { rate: 20/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 2s' }
method:
  - hold: 5s
  - fault: { id: outage, kind: power-loss, target: region a }
  - wait-for: { event: failover-complete, within: 30s }
  - wait-for: { event: steady, within: 120s }
  - hold: 4s
