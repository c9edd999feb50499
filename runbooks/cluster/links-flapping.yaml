# yaml-language-server: $schema=../runbook.schema.json
title: Flap the primary region's links
description: The links repeatedly go down for 1 s and up for 4 s.
objectives: { from-topology: true }
stacks:
  reference:
    topology: { commit: quorum }
    objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: flapping, kind: partition, target: region of primary, flap: { down: 1s, up: 4s }, wait-out: true }
  - hold: 40s
  - heal: flapping
  - wait-for: { event: steady }
  - wait-for: { event: resynced }
  - action: failback
    optional: true
  - hold: 10s
  - wait-for: { event: steady }
    except: reference
advice:
  background: >-
    The links of the primary region repeatedly go down for one second and up for four. A stack must not move its
    primary at every interruption.
  expected: >-
    The primary moves at most once. The flapping region then reattaches as a standby each time, without a new base
    backup.
  if-it-fails: >-
    Repeated failovers mean that the failure detection reacts to each interruption, or that the primary returns to the
    flapping region automatically. Repeated base backups mean that a disconnected standby is mistaken for a diverged
    one.
  variations: >-
    `--set "method[1].fault.flap={down: 200ms, up: 1s}"` makes the interruptions too short to trigger a failover.
  manual-response:
    - If the flapping region still has the primary, move it with a planned switchover while the links are up.
    - >-
      If that is impossible, stop the primary before you promote a standby, because it accepts writes whenever its
      links return. With asynchronous replication, the writes that the standby lacks are lost.
    - Keep clients away from the region until its links are stable.
