title: Silence the cache
load: { rate: 20/s, reads: 0.5, sample: 50 }
method:
  - fault: { id: outage, kind: database-failover, target: cache, mode: silent, downtime: 4s }
  - heal: outage
