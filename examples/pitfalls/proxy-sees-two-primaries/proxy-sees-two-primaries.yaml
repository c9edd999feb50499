title: Lose the primary region, and bring it back behind a proxy
objectives: { rto: 30s, rpo: 2s }
load: { rate: 50/s }
method:
  - hold: 3s
  - fault: { id: outage, kind: power-loss, target: region of primary }
  - wait-for: { event: failover-complete }
  - wait-for: { event: steady }
  - heal: outage
  - wait-for: { event: resynced }
  - wait-for: { event: steady }
