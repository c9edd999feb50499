# yaml-language-server: $schema=./runbook.schema.json
# Asynchronous commits lose acknowledged writes, and the drill must detect them. See region-loss-lagging.md.
title: Lose the primary region while replication lags
topology: { regions: [a, b, c], steering: glb, commit: async, max-loss: 5s }
objectives: { rto: 15s, rto-first-write: 10s, rpo: 5s, lost-writes: '>= 1', failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 10s
  - fault: { id: lag, kind: link-degrade, target: 'a -> b,c', class: postgres, delay: 1500ms, background: true }
  - hold: 10s
  - fault: { id: outage, kind: power-loss, target: region a }
  - wait-for: { event: failover-complete, within: 45s }
  - hold: 20s
  - heal: outage
  - heal: lag
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
