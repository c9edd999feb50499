# yaml-language-server: $schema=./runbook.schema.json
# A WAL receiver, an app and a load balancer are killed in turn. See process-crash.md.
title: Crash single processes
topology: { steering: glb, commit: quorum }
objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 10s
  - fault: { id: walreceiver, kind: process-crash, target: postgres.b, process: 'postgres: walreceiver' }
  - hold: 10s
    expect: { failed: 0 }
  - heal: walreceiver
  - fault: { id: app, kind: process-crash, target: app.b, process: node }
  - hold: 10s
  - heal: app
  - fault: { id: balancer, kind: process-crash, target: glb.eu, process: haproxy }
  - hold: 5s
  - heal: balancer
  - wait-for: { event: resynced, within: 120s }
  - wait-for: { event: steady, within: 60s }
  - hold: 10s
