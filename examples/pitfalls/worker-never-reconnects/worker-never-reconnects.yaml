title: Reset a worker's connection
objectives: { app-recovery: 5s }
load: { rate: 20/s, reads: 0.5 }
method:
  - fault: { id: failover, kind: database-failover, mode: reset, downtime: 2s }
  - { hold: 12s, until: recovered }
