# yaml-language-server: $schema=../runbook.schema.json
title: Freeze the primary region
description: All containers of the primary region are paused with their sockets open.
objectives: { from-topology: true }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 2s
  - fault: { id: frozen, kind: region-freeze, target: region of primary }
  - wait-for: { event: failover-complete }
    optional: true
  - wait-for: { event: steady }
  - hold: 20s
  - heal: frozen
  - wait-for: { event: resynced }
  - action: failback
    optional: true
advice:
  background: >-
    All containers of the primary region are paused, as in a live migration or a storage stall. The kernel still
    accepts connections, so only timeouts reveal the failure. Each process later continues, unaware of the pause.
  expected: >-
    Failover proceeds as for a region loss. After resuming, the old primary may acknowledge writes that were committed
    before the freeze, which the new primary also has. It must not acknowledge newer writes.
  if-it-fails: >-
    A split brain means that the old primary acted on a lease or a role from before the freeze.
  manual-response:
    - Fence the frozen primary by cutting its power or its network, because it can resume at any time.
    - Promote the standby that has the newest data. With asynchronous replication, the writes that it lacks are lost.
    - Keep clients away from the old primary until it runs as a standby of the new one.
