title: Cut the power
objectives: { rto: 60s, rpo: 0s }
load: { rate: 50/s }
method:
  - hold: 5s
  - fault: { id: blackout, kind: power-loss, target: all regions, wait-out: true }
  - heal: blackout
  - wait-for: { event: steady }
