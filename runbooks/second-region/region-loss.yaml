# yaml-language-server: $schema=../runbook.schema.json
# See docs/how-to/second-region.md.
title: Lose region a
description: The app's region loses power. An operator fails over to a generated second region, and later back.
topology: { second-region: { active: true } }
objectives: { from-topology: true }
load: { rate: 20/s, reads: 0.5 }
at-rest: true
method:
  - hold: 2s
  # The operator does not wait until Docker has removed the lost region's processes.
  - parallel:
      - fault: { id: outage, kind: power-loss, target: region a, backlog: true }
      - - wait-for: { event: suspected }
        - action: failover
  - wait-for: { event: steady }
  - { hold: 5s, until: recovered }
  - heal: outage
  - action: failback
  - wait-for: { event: steady }
advice:
  background: >-
    firedrill generates region b from your compose file. By default, it has a real replica of any SQL database, and
    all other volumes and stores start empty there. Region a loses power twice. At rest, firedrill runs the recovery
    plan, and compares all data and the app's pages. Under load, it first waits for the assumed time to decide,
    measures the outage, and fails back.
  expected: >-
    The app starts in region b, and serves the pages that it served before. Replication is asynchronous, so the last
    writes can be lost within the `rpo`. The failback loses no acknowledged write.
  if-it-fails: >-
    The result names each store, volume and service that stayed in region a, and prints one block that copies,
    replicates or accepts them. Production needs its own replication of the same state.
  variations: >-
    State your own time to decide with `--set decision=60s`, and raise the limit to match with `--set
    objectives.rto=3m`. `firedrill plan` writes the steps of the failover to a file that you can edit.
    `firedrill compare patterns` compares the four patterns of a standby region.
