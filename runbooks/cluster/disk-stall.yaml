# yaml-language-server: $schema=../runbook.schema.json
title: Stall the primary's disk
description: Writes to the primary's disk hang, while its processes keep responding.
objectives: { from-topology: true }
stacks:
  reference:
    objectives: { rto: 20s, rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: stall, kind: disk-stall, target: primary }
  - hold: 10s
  - wait-for: { event: steady }
  - hold: 7s
  - heal: stall
  - wait-for: { event: resynced }
  - action: failback
    optional: true
  - hold: 10s
  - wait-for: { event: steady }
    except: reference
advice:
  background: >-
    Every write to the primary's volumes blocks, while its processes, its network and its reads keep working. A health
    check that does not write misses this failure. Patroni, for example, keeps renewing its leader lock, so the drill
    fails on `examples/patroni`.
  expected: >-
    The stack detects that the primary cannot commit, and promotes a standby. When the disk resumes, the old primary
    rejoins as a standby. The reference stack's agent gives up on a test write after 5 s.
  if-it-fails: >-
    If service never returns, no health check depends on the disk. Add one that writes and syncs with a timeout. Lost
    writes mean that the old primary acknowledged its blocked writes after the failover.
  manual-response:
    - >-
      Confirm the stall: writes time out, and the server's processes are in state `D`.
    - >-
      Fence the primary by cutting its power or its network, because a blocked process cannot be killed. Otherwise it
      completes its writes when the disk resumes.
    - Promote the standby that has the newest data. With asynchronous replication, the writes that it lacks are lost.
