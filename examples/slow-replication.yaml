title: Lose the primary while replication is slow
topology: { commit: async, max-loss: 5s }
objectives: { rto: 15s, rpo: 0s }
load: { rate: 50/s }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 1500ms' }
method:
  - hold: 5s
  - fault: { id: lag, kind: link-degrade, target: 'a -> b,c', class: replication, delay: 400ms, background: true }
  - hold: 5s
  - fault: { id: outage, kind: power-loss, target: region a }
  - wait-for: { event: failover-complete, within: 45s }
  - hold: 10s
  - heal: lag
  - heal: outage
  - wait-for: { event: resynced, within: 120s }
