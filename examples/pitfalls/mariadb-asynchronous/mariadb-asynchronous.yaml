title: Lose the primary region permanently
objectives: { rto: 60s, rpo: 0s }
load: { rate: 50/s }
method:
  - hold: 3s
  - fault: { id: outage, kind: power-loss, target: region of primary, permanent: true }
  - wait-for: { event: failover-complete }
  - wait-for: { event: steady }
