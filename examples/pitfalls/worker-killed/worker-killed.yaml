title: Kill the worker
objectives: { app-recovery: 10s }
load: { rate: 20/s, reads: 0.5 }
method:
  - fault: { id: crash, kind: container-kill, target: worker, backlog: true, wait-out: true }
  - hold: 3s
  - heal: crash
