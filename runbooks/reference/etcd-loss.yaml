# yaml-language-server: $schema=../runbook.schema.json
# See etcd-loss.md.
title: Fail over with one etcd member lost
description: Two of three etcd members are enough for a failover.
topology: { steering: glb, commit: quorum }
objectives: { rto: 8s, rto-first-write: 3s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 15s
  - fault: { id: member, kind: etcd-loss, target: etcd.standby, background: true }
  - hold: 10s
    expect: { failed: 0 }
  - fault: { id: crash, kind: postgres-crash, target: region of primary }
  - wait-for: { event: failover-complete, within: 30s }
  - hold: 15s
  - heal: crash
  - heal: member
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
