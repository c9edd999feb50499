title: Move the database to a new address
objectives: { app-recovery: 8s }
load: { rate: 20/s, reads: 0.5 }
method:
  - restart: apps # starts the 30 s of the DNS cache, of which about 20 s remain when the database is back
  - fault: { id: failover, kind: database-failover, mode: new-address, downtime: 2s }
  - { hold: 16s, until: recovered }
  - heal: failover
  - restart: apps
