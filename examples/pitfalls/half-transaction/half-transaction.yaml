title: Reset a connection inside a transaction
objectives: { app-recovery: 5s }
load: { rate: 10/s }
method:
  - fault: { id: failover, kind: database-failover, mode: reset, downtime: 2s }
  - { hold: 12s, until: recovered }
