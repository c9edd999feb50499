# yaml-language-server: $schema=../runbook.schema.json
# See partition-groups.md.
title: Split the world in two
description: The primary region and its clients are partitioned from all other sites.
tags: [any-stack]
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
