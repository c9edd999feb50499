title: Kill the cache
objectives: { app-recovery: 10s }
load: { rate: 20/s }
method:
  - fault: { id: crash, kind: container-kill, target: cache, backlog: true, wait-out: true }
  - hold: 3s
  - heal: crash
