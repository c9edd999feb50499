# yaml-language-server: $schema=../runbook.schema.json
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
advice:
  background: >-
    Region a is partitioned while the fence device is unresponsive. Commits are asynchronous, so the old primary could
    keep acknowledging writes on its own. A broken fence device adds the lease duration to the RTO. Lease expiry alone
    is enough to prevent split brain.
  expected: >-
    The other controllers cannot confirm the fence, so they wait for the old leader's etcd lease to expire. Region a's
    write permit expires before the lease. They then check the lag against `max-loss` and promote a standby.
  if-it-fails: >-
    Split brain means that a permit outlived its lease. If there is no failover, a controller is waiting for the
    device indefinitely.
  manual-response:
    - >-
      Let the controllers wait for the 5 s lease to expire. That is safe only because this stack's primary stops
      writing when its permit expires.
    - >-
      In a stack without such a lease, do not promote a standby until you have confirmed that the old primary has
      stopped.
    - Repair the fence device.
