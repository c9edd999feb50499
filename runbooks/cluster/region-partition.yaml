# yaml-language-server: $schema=../runbook.schema.json
title: Partition the primary region
description: The primary region keeps running but is unreachable from all other sites.
objectives: { from-topology: true }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 2s
  - fault: { id: cut, kind: partition, target: region of primary }
  - wait-for: { event: failover-complete }
    optional: true
  - wait-for: { event: steady }
  - hold: 20s
  - heal: cut
  - wait-for: { event: resynced }
  - action: failback
    optional: true
advice:
  background: >-
    All packets to and from the primary region are dropped. Its processes keep running, and open connections hang, so
    fencing must work without reaching the old primary. On a compose stack, the client inside that region still
    reaches the old primary. The drill then shows how long an isolated primary keeps acknowledging writes, and lists
    those that are lost. That client counts towards the RPO, but not towards the RTO. The reference stack has no such
    client; see `partition-groups`.
  expected: >-
    The failover proceeds as for a region loss, and the old primary stops acknowledging writes. After the heal, it
    follows the new primary.
  if-it-fails: >-
    A missed `rpo` or a split brain means that the old primary accepted writes on its own. Synchronous replication
    prevents that, provided that it never falls back to asynchronous commits. In Redis, `min-replicas-to-write` only
    limits the loss.
  manual-response:
    - Ask each member for its role, to find every one that claims to be primary.
    - >-
      Stop the isolated primary through a path that still works, such as the provider's console. Do not promote a
      standby by hand before that.
    - >-
      Copy the old primary's data before it rejoins, because rejoining discards the writes that only it has. Tell the
      data owner about them.
    - Fail back only after the old primary has caught up as a standby.
