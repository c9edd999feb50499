title: Silence the app's connections
objectives: { app-recovery: 8s }
load: { rate: 20/s, reads: 0.5 }
method:
  - fault: { id: failover, kind: database-failover, mode: silent, downtime: 2s }
  - { hold: 16s, until: recovered }
