title: Lose the first region
objectives: { rto: 10s, rpo: 0s }
load: { rate: 50/s }
method:
  - hold: 3s
  - fault: { id: outage, kind: power-loss, target: region us-east-1 }
  - hold: 15s
  - heal: outage
  - wait-for: { event: resynced }
  - wait-for: { event: steady }
