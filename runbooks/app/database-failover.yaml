# yaml-language-server: $schema=../runbook.schema.json
# See database-failover.md.
title: Fail over the managed database
description: The app meets a failover of its database in several ways, and must recover from each without a restart.
parameters:
  downtime: { default: 5s, description: How long the database is unavailable. }
  long-downtime: { default: 30s, description: The downtime of long-outage. A provider replaces this default. }
objectives: { app-recovery: 10s }
load: { rate: 40/s, reads: 0.5 }
cases:
  - name: reset
    for-each: required-store
    method:
      - fault: { id: reset, kind: database-failover, mode: reset, downtime: '${downtime}' }
      - { hold: 20s, until: recovered }
  - name: silent
    for-each: required-store
    method:
      - fault: { id: silent, kind: database-failover, mode: silent, downtime: '${downtime}' }
      - { hold: 20s, until: recovered }
  - name: read-only
    for-each: required-store
    method:
      - fault: { id: read-only, kind: database-failover, mode: read-only, downtime: '${downtime}' }
        optional: true # needs a write request
      - { hold: 20s, until: recovered }
  - name: new-address
    for-each: required-store
    method:
      - fault: { id: new-address, kind: database-failover, mode: new-address, downtime: '${downtime}' }
        optional: true # needs one region
      - { hold: 20s, until: recovered }
  # Lasts as long as a provider's failover. The other cases are short, so that timeouts and DNS caches do not expire.
  - name: long-outage
    for-each: required-store
    method:
      - fault: { id: long-outage, kind: database-failover, mode: reset, downtime: '${long-downtime}' }
      - { hold: 20s, until: recovered }
  # The app must keep serving while an optional store is down.
  - name: refused
    for-each: optional-store
    method:
      - fault: { id: refused, kind: database-failover, mode: reset, downtime: '${downtime}' }
      - heal: refused
  - name: silent
    for-each: optional-store
    method:
      - fault: { id: silent, kind: database-failover, mode: silent, downtime: '${downtime}' }
      - heal: silent
