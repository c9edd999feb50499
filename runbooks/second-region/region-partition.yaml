# yaml-language-server: $schema=../runbook.schema.json
# See docs/how-to/second-region.md.
title: Cut region a off
description: The app's region keeps running, but nobody can reach it. An operator fences it and fails over, and later back.
topology: { second-region: { active: true } }
objectives: { from-topology: true }
load: { rate: 20/s, reads: 0.5 }
at-rest: true
method:
  - hold: 2s
  - parallel:
      - fault: { id: cut, kind: partition, target: region a, backlog: true }
      - - wait-for: { event: suspected }
        - action: failover
  - wait-for: { event: steady }
  - { hold: 5s, until: recovered }
  - heal: cut
  - hold: 3s
  - action: failback
  - wait-for: { event: steady }
advice:
  background: >-
    Region a keeps running, but neither the users nor the generated region b can reach it. Its workers and scheduled
    jobs can still write to the old database. The failover must therefore stop (fence) region a before it promotes the
    replica.
  expected: >-
    Only one database accepts writes at a time. Region a stays stopped when the network returns, until the failback
    rebuilds it.
  if-it-fails: >-
    If the old primary still ran after the failover, the recovery plan lacks a working fence. For a broken page, see
    `region-loss`.
  variations: >-
    To rehearse your own steps, write them to a file with `firedrill plan`, and edit it.
  manual-response:
    - >-
      Stop the app and the database in region a through a path that still works, such as the provider's console. If
      you cannot, a promotion risks a split brain.
    - Fail over as in `region-loss`.
    - Copy the old database before you rebuild it, because it has the only copy of the writes since the partition.
