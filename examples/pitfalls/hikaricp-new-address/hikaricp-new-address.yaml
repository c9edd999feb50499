title: Move the database to a new address
objectives: { app-recovery: 8s }
load: { rate: 20/s, reads: 0.5 }
method:
  - fault: { id: failover, kind: database-failover, mode: new-address, downtime: 2s }
  - { hold: 16s, until: recovered }
