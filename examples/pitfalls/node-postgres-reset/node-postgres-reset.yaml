title: Reset the app's connections
objectives: { app-recovery: 5s }
load: { rate: 20/s, reads: 0.5 }
method:
  - hold: 3s
  - fault: { id: failover, kind: database-failover, mode: reset, downtime: 2s }
  - { hold: 12s, until: recovered }
  - heal: failover
  - restart: apps
  # The app survives if no connection is idle at that instant.
  - fault: { id: again, kind: database-failover, mode: reset, downtime: 2s }
  - { hold: 12s, until: recovered }
  - heal: again
  - restart: apps
