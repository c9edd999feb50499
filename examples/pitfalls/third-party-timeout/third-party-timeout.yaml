title: Let a third party hang
objectives: { rto: 5s }
load: { rate: 20/s }
method:
  - hold: 3s
  - fault: { id: hang, kind: third-party-hang, target: app, host: api.rates.example }
  - hold: 8s
  - heal: hang
