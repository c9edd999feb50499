# yaml-language-server: $schema=../runbook.schema.json
title: Fail over with one etcd member lost
description: Two of three etcd members are enough for a failover.
topology: { steering: glb, commit: quorum }
objectives: { rto: 8s, rto-first-write: 3s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 15s
  - fault: { id: member, kind: container-kill, target: etcd.standby, background: true }
  - hold: 10s
    expect: { failed: 0 }
  - fault: { id: crash, kind: process-crash, target: postgres.primary, process: postgres }
  - wait-for: { event: failover-complete, within: 30s }
  - hold: 15s
  - heal: crash
  - heal: member
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
advice:
  background: >-
    The etcd leader, in region b, is killed with SIGKILL. Ten seconds later, the primary's Postgres in region a
    crashes. The drill verifies that the control plane can fail over without one of its members.
  expected: >-
    The remaining members elect a leader within 2 s. Clients are unaffected, because requests do not use etcd. The
    failover takes as long as in `postgres-crash`, plus at most one election, and the controller in b uses another
    region's member. After the heal, the member restarts with its data and catches up.
  if-it-fails: >-
    Failures in step 3 mean that the request path depends on etcd. A long claim phase means that controllers kept
    using the failed member. A refused failback means that the restarted member has not caught up.
  manual-response:
    - >-
      Restart the member with its disk. If the disk is lost, remove the member and add it again: an empty member with
      the old identity could vote twice.
    - Postpone etcd maintenance, because one more failure would make failover impossible.
