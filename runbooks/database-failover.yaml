# yaml-language-server: $schema=./runbook.schema.json
# See database-failover.md.
title: Fail over the managed database
description: The app meets a failover of its database in four ways, and must recover from each without a restart.
parameters:
  downtime: { default: 5s, description: How long the database is unavailable. }
  wait: { default: 20s, description: The longest wait for the app after the database is back. }
objectives: { app-recovery: 10s }
load: { rate: 30/s, reads: 0.5 }
method:
  - restart: apps

  - fault: { id: reset, kind: database-failover, mode: reset, downtime: '${downtime}' }
  - { hold: '${wait}', until: recovered }
  - heal: reset
  - restart: apps

  - fault: { id: silent, kind: database-failover, mode: silent, downtime: '${downtime}' }
  - { hold: '${wait}', until: recovered }
  - heal: silent
  - restart: apps

  - fault: { id: read-only, kind: database-failover, mode: read-only, downtime: '${downtime}' }
    optional: true # needs a write request
  - { hold: '${wait}', until: recovered }
  - heal: read-only
  - restart: apps

  - fault: { id: new-address, kind: database-failover, mode: new-address, downtime: '${downtime}' }
  - { hold: '${wait}', until: recovered }
  - heal: new-address
  - restart: apps
