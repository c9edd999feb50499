title: Lose the broker's host
objectives: { app-recovery: 10s }
load: { rate: 20/s, reads: 0.5 }
method:
  - fault: { id: failover, kind: database-failover, target: rabbitmq, mode: silent, downtime: 4s }
  - { hold: 20s, until: recovered }
