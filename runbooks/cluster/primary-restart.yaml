# yaml-language-server: $schema=../runbook.schema.json
title: Restart the primary before the failover
description: The primary region loses power briefly, and returns without its unsynced data.
topology: { disks: 1GiB }
objectives: { from-topology: true }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: outage, kind: power-loss, target: region of primary, wait-out: true }
  - heal: outage
  - wait-for: { event: resynced }
  - wait-for: { event: steady }
  - hold: 10s
  - wait-for: { event: steady }
    except: reference
advice:
  background: >-
    The primary region loses power and restarts at once. Its disks keep only the data that was synced. Replication
    does not replace fsync. A primary that returns with less data and keeps its role makes its replicas discard the
    writes that only they still had.
  expected: >-
    The primary resumes with every acknowledged write, or it yields to a standby that has them. Without a standby, the
    drill tests whether the server syncs each write before it acknowledges it. A stack that detects the failure
    sooner, such as the reference stack, fails over as usual.
  if-it-fails: >-
    If writes are lost, check the server's sync setting, such as `appendfsync` or `synchronous_commit`. In a cluster,
    you can instead delay the primary's restart until a standby has taken over.
  manual-response:
    - >-
      Keep the replicas from reconnecting, and the clients from writing, until you have compared the replicas'
      positions with the primary's.
    - If a replica is ahead, stop the old primary and copy its data, which may have writes from after the restart.
    - Then promote that replica, and rebuild the old primary as a standby.
