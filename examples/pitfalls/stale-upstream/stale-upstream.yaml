title: Replace the app's container
objectives: { rto: 25s }
load: { rate: 20/s }
method:
  - hold: 3s
  - fault: { id: replacement, kind: container-kill, target: app, new-address: true, wait-out: true }
  - heal: replacement
  - wait-for: { event: steady, within: 30s }
