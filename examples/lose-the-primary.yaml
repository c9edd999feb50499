title: Lose the primary region
topology: { pattern: active-passive, commit: quorum }
objectives: { rto: 8s, rpo: 0s }
load: { rate: 50/s }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 500ms' }
method:
  - hold: 5s
  - fault: { id: outage, kind: power-loss, target: region a }
  - wait-for: { event: failover-complete, within: 30s }
  - hold: 10s
