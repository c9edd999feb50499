# yaml-language-server: $schema=../runbook.schema.json
# See control-plane-loss.md.
title: Lose the whole control plane, then the primary's Postgres
description: All controllers and etcd members are killed under load.
topology: { steering: glb, commit: quorum }
objectives: { rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: control-plane, kind: container-kill, target: 'controller.*, etcd.*', background: true, wait-out: true }
  - hold: 15s
    expect: { failed: 0 }
  - fault: { id: postgres, kind: container-kill, target: postgres.home }
  - hold: 10s
    expect: { acked: 0 }
  - heal: control-plane
  - wait-for: { event: failover-complete, within: 60s }
  - wait-for: { event: steady, within: 60s }
  - hold: 10s
  - heal: postgres
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
