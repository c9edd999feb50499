# yaml-language-server: $schema=../runbook.schema.json
title: Split the world in two
description: The primary region and its clients are partitioned from all other sites.
objectives: { from-topology: true }
stacks:
  reference:
    topology: { commit: quorum }
    objectives: { rpo: 0s, failback-failed: 0 }
    within: { failover-complete: 45s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 2s
  - fault: { id: split, kind: partition, target: 'primary|others' }
  - wait-for: { event: failover-complete }
    optional: true
  - hold: 20s
  - heal: split
  - wait-for: { event: steady }
  - wait-for: { event: resynced }
  - action: failback
    optional: true
advice:
  background: >-
    The primary region and its clients are partitioned from all other sites. The minority side must stay unavailable
    for writes until the partition heals.
  expected: >-
    The other regions form a majority, fail over and serve their clients. On the minority side, writes fail or have an
    unknown outcome.
  if-it-fails: >-
    If the old primary acknowledged a write after the new one took over, the stack has a split brain.
  manual-response:
    - Notify the users on the minority side through a channel that the partition does not affect.
    - Do not promote a node or force a quorum on the minority side, because the majority has its own primary.
    - If the old primary accepted writes during the partition, copy its data before it rejoins and discards them.
