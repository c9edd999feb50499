title: Kill the worker
objectives: { drain-time: 30s }
load: { rate: 25/s, reads: 0.2 }
method:
  - hold: 3s
  - fault: { id: kill, kind: container-kill, target: worker, wait-out: true }
  - hold: 4s
  - heal: kill
