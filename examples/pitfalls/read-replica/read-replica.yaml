title: Stop the read replica
load: { rate: 20/s, reads: 0.5, sample: 50 }
method:
  - fault: { id: outage, kind: database-failover, target: replica, mode: reset, downtime: 5s }
  - heal: outage
