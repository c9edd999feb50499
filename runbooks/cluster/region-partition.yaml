# yaml-language-server: $schema=../runbook.schema.json
# See region-partition.md.
title: Partition the primary region
description: The primary region keeps running but is unreachable from all other sites.
tags: [any-stack]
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
