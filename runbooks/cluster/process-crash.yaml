# yaml-language-server: $schema=../runbook.schema.json
title: Crash single processes
description: Processes outside the primary region are killed.
objectives: { from-topology: true }
stacks:
  reference:
    topology: { steering: glb, commit: quorum }
    objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: walreceiver, kind: process-crash, target: postgres.standby, process: 'postgres: walreceiver' }
    only: reference
  - hold: 10s
    only: reference
    expect: { failed: 0 }
  - heal: walreceiver
    only: reference
  - fault: { id: app, kind: process-crash, target: app.standby, process: node }
    only: reference
  - hold: 10s
    only: reference
  - heal: app
    only: reference
  - fault: { id: balancer, kind: process-crash, target: glb.standby, process: haproxy }
    only: reference
  - hold: 5s
    only: reference
  - heal: balancer
    only: reference
  # The process names of other stacks are unknown, so kill a standby's main process.
  - fault: { id: database, kind: container-kill, target: a standby }
    except: reference
  - hold: 10s
    except: reference
  - heal: database
    except: reference
  - wait-for: { event: resynced }
  - wait-for: { event: steady }
  - hold: 10s
  - wait-for: { event: steady }
    except: reference
advice:
  background: >-
    The drill reveals single points of failure. It kills the container of a standby database. On the reference stack,
    it kills three processes in turn instead: a standby's WAL receiver, its app, and the load balancer of one client
    area.
  expected: >-
    The other standby confirms commits, and reads move to another region. On the reference stack, each client area has
    only one load balancer, so that area has no service until the process restarts.
  if-it-fails: >-
    Failed requests after the first crash mean that commits depended on one particular standby.
  manual-response:
    - Let the supervisor restart the process. If it does not, check that the supervisor itself is running.
    - Do not fail over, because the primary is healthy. Check that the standby replicates again after its restart.
