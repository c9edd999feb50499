# yaml-language-server: $schema=../runbook.schema.json
# See primary-isolated.md.
title: Isolate the primary together with its local clients
description: A primary that keeps acknowledging writes during the partition loses them when it rejoins.
tags: [any-stack]
parameters:
  duration:
    default: 30s
    description: How long the partition lasts
objectives: { from-topology: true }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 2s
  - fault: { id: cut, kind: partition, target: region of primary, for: '${duration}' }
  - wait-for: { event: failover-complete, within: 25s }
    only: reference
  - hold: ${duration}
  - wait-for: { event: resynced }
  - wait-for: { event: steady }
  - action: failback
    optional: true
  - hold: 10s
  - wait-for: { event: steady }
