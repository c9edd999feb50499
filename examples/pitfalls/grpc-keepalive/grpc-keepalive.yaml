title: Lose the host of a gRPC service
objectives: { app-recovery: 20s }
load: { rate: 20/s }
method:
  - fault: { id: outage, kind: database-failover, target: pricing, mode: silent, downtime: 5s }
  - { hold: 30s, until: recovered }
