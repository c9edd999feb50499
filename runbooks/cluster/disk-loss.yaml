# yaml-language-server: $schema=../runbook.schema.json
title: Lose a standby's disks, then the primary's disk
description: Each node restarts with an empty disk and is rebuilt.
objectives: { from-topology: true }
stacks:
  reference:
    topology: { steering: glb, commit: quorum }
    objectives: { rto: 8s, rto-first-write: 3s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 15s
  - fault: { id: stores, kind: disk-loss, target: 'postgres.standby, etcd.standby', background: true }
    only: reference
  - hold: 10s
    only: reference
    expect: { failed: 0 }
  - heal: stores
    only: reference
  - fault: { id: standby, kind: disk-loss, target: a standby }
    except: reference
  - hold: 10s
    except: reference
  - wait-for: { event: steady }
    except: reference
  - heal: standby
    except: reference
  - wait-for: { event: resynced }
  # Let disk I/O settle: on one machine, the copy slows down every fsync.
  - hold: 10s
  - fault: { id: primary, kind: disk-loss, target: primary }
  - wait-for: { event: failover-complete }
    optional: true
  - wait-for: { event: steady }
  - hold: 10s
  - heal: primary
  - wait-for: { event: resynced }
  - action: failback
    optional: true
  - hold: 10s
  - wait-for: { event: steady }
    except: reference
advice:
  background: >-
    A standby restarts with empty disks. After it has been rebuilt, the primary loses its disk too. A node that has
    forgotten its data and its votes must not take part in a decision.
  expected: >-
    The first loss does not affect clients, and the empty node is rebuilt from the others. The second loss causes a
    normal failover. With quorum commits, no acknowledged write is lost.
  if-it-fails: >-
    With quorum commits, a lost write means that an empty node counted toward a quorum. If the wait for `resynced`
    times out, find the empty node with `firedrill status`, and read its log.
  manual-response:
    - Keep the empty node from starting as a primary, because its replicas would copy the empty database.
    - >-
      Rebuild it from the current primary, and not from an old backup. If it votes in elections, as an etcd member
      does, remove it from the cluster and add it as a new member, so that it cannot vote twice.
    - Postpone database maintenance until the rebuild is complete.
    - If a majority of the disks is lost, try to recover them before you accept the loss of data.
