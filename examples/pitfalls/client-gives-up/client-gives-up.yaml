title: Outlast the client's reconnects
objectives: { app-recovery: 5s }
load: { rate: 20/s, reads: 0.5 }
method:
  - fault: { id: failover, kind: database-failover, mode: reset, downtime: 10s }
  - { hold: 12s, until: recovered }
