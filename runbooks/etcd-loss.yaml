# yaml-language-server: $schema=./runbook.schema.json
# Two of three etcd members are enough for a failover. See etcd-loss.md.
title: Fail over with one etcd member lost
topology: { steering: glb, commit: quorum }
objectives: { rto: 8s, rto-first-write: 3s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 15s
  - fault: { id: member, kind: etcd-loss, target: etcd.b, background: true }
  - hold: 10s
    expect: { failed: 0 }
  - fault: { id: crash, kind: postgres-crash, target: region a }
  - wait-for: { event: failover-complete, within: 30s }
  - hold: 15s
  - heal: crash
  - heal: member
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
