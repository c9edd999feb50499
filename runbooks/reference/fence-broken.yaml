# yaml-language-server: $schema=../runbook.schema.json
# See fence-broken.md.
title: Partition the primary while the fence device is broken
description: With asynchronous commits, failover must wait for the lease to expire.
topology: { steering: glb, commit: async, max-loss: 5s }
objectives: { rto: 20s, rpo: 5s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: device, kind: fence-break, target: fence device, mode: silent, background: true }
  - fault: { id: outage, kind: partition, target: region of primary }
  - wait-for: { event: failover-complete, within: 60s }
  - hold: 20s
  - heal: outage
  - heal: device
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
